#include "s3/authorization.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "auth/authenticator.h"
#include "firn/base/assert.h"
#include "firn/base/try.h"
#include "firn/metadata/sites.h"
#include "firn/objects/store.h"
#include "s3/copy_source.h"
#include "s3/handlers.h"
#include "s3/lock_headers.h"
#include "s3/minio/extensions.h"
#include "s3/operations.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/upload_id.h"
#include "s3/version_ids.h"

namespace firn::gateway {

namespace {

using boost::beast::iequals;
using KnownBucket = RequestAccess::KnownBucket;

/// These change only the state of one site, so a replica accepts them.
constexpr auto kLocalOperations = std::to_array<std::string_view>({
    "AbortMultipartUpload",
    "CreateBucketMetadataConfiguration",
    "DeleteBucketMetadataConfiguration",
    "DeleteBucketReplication",
    "PutBucketNotificationConfiguration",
    "PutBucketReplication",
    "RestoreObject",
    "UpdateBucketMetadataJournalTableConfiguration",
});

bool is_read(const Operation& operation) { return operation.method == Verb::get || operation.method == Verb::head; }

bool changes_replicated_state(const Operation& operation) {
  return !is_read(operation) && std::ranges::find(kLocalOperations, operation.name) == kLocalOperations.end();
}

bool is_missing(std::optional<Errc> code) { return code == Errc::no_such_key || code == Errc::no_such_version; }

bool depends_on_contents(const Operation& operation, const Result<Reply>& reply) {
  return reply ? operation.handle != delete_bucket : is_missing(reply.code());
}

/// Errc::replica_not_ready if site replication has retired the bucket since the request looked it up. The reply would
/// then describe a bucket that is being emptied.
Task<> check_not_retired(const Request& request, BucketId bucket) {
  const auto now = co_await request.store->metadata().find_bucket(request.bucket);
  const bool changed = now ? now->id != bucket : now.code() == Errc::no_such_bucket;
  if (!changed) co_return Unit{};
  co_return client_error(Errc::replica_not_ready, "The bucket was replaced or deleted during the request. Try again.");
}

/// `action` on the request's bucket, key and version. The handler rejects an invalid version id.
Need need_of(const Request& request, std::string_view action) {
  Need need{action, {.bucket = request.bucket, .name = request.key}};
  if (request.key.empty() || !request.query.has("versionId")) return need;
  // Operations that write a new object ignore the parameter.
  if (action == "s3:PutObject") return need;
  need.action = action_on_version(action);
  need.version = asked_version(request).value_or(std::nullopt);
  return need;
}

Need own_need(const Request& request) {
  Need need = need_of(request, request.operation->action);
  need.resource.any_key = request.operation->handle == delete_objects;
  return need;
}

/// The parts of an upload are decided with the condition keys of its creation. The upload does not record a canned ACL
/// that grants nothing, so each such ACL is tried.
Task<> load_upload_keys(const Request& request, const Need& need) {
  RequestAccess& access = *request.access;
  access.set_late_keys({});
  const auto id = upload_id(request);
  const auto bucket = bucket_id(request);
  if (!id || !bucket) co_return Unit{};
  const auto upload = co_await request.store->find_upload(*bucket, request.key, *id);
  if (upload.code() == Errc::no_such_upload) co_return Unit{};
  if (!upload) co_return upload.error();
  for (const std::string_view acl : {"", "private", "bucket-owner-full-control"}) {
    TextPairs keys = upload_keys(upload->attributes, request.received_ms);
    if (!acl.empty()) keys.emplace_back("s3:x-amz-acl", acl);
    access.set_late_keys(std::move(keys));
    if (!upload->attributes.acl.empty() || access.check_policies(need.action, need.resource)) break;
  }
  co_return Unit{};
}

/// The condition keys of the question whether `key` exists. The right to the folder of that name covers it.
TextPairs absence_keys(std::string_view key) {
  return {{"s3:prefix", std::string(key)}, {"firn:folder", std::string(key) + '/'}};
}

/// Turns the denial of a listing of "raw" into a listing of "raw/", if a policy asks for that by firn:folder.
Task<> narrow_to_folder(const Request& request, Error denial) {
  RequestAccess& access = *request.access;
  const std::string* const prefix = request.query.find("prefix");
  if (denial.code != Errc::access_denied || prefix == nullptr || access.was_denied_explicitly()) co_return denial;
  const TextPairs folder{{"firn:folder", *prefix + '/'}}, contents{{"s3:prefix", *prefix + '/'}};
  const Need need{request.operation->action, {.bucket = request.bucket, .context = &folder}};
  if (!access.check_policies(need.action, need.resource)) co_return denial;
  const Need on_contents{need.action, {.bucket = request.bucket, .context = &contents}};
  CO_TRY(co_await access.require(on_contents));
  access.limit_to_folder();
  co_return Unit{};
}

/// Turns the denial of an empty object "raw/" into its creation if it is missing, if a policy asks for that by
/// firn:folder.
Task<> narrow_to_marker(const Request& request, Error denial) {
  RequestAccess& access = *request.access;
  const bool is_marker = request.key.ends_with('/') && checked_length(request).value_or(1) == 0;
  if (denial.code != Errc::access_denied || !is_marker || access.was_denied_explicitly()) co_return denial;
  const TextPairs folder{{"firn:folder", std::string(request.key)}};
  const Need need{"s3:PutObject", {.bucket = request.bucket, .name = request.key, .context = &folder}};
  if (!access.check_policies(need.action, need.resource)) co_return denial;
  CO_TRY(co_await access.require(need));
  access.limit_to_folder();
  co_return Unit{};
}

/// Turns the denial of a read into NoSuchKey if the key is missing and the caller may list it.
Task<> reveal_if_missing(const Request& request, Error denial) {
  const bool reads_object = request.operation->handle == get_object || request.operation->handle == head_object;
  if (denial.code != Errc::access_denied || !reads_object || request.access->was_denied_explicitly()) co_return denial;
  const auto bucket = bucket_id(request);
  if (!bucket || request.query.has("versionId")) co_return denial;
  const TextPairs prefix = absence_keys(request.key);
  const Resource listed{.bucket = request.bucket, .context = &prefix};
  if (!request.access->check_policies("s3:ListBucket", listed)) co_return denial;
  const auto found = co_await request.store->find(*bucket, request.key);
  if (found.code() != Errc::no_such_key) co_return denial;
  CO_TRY(co_await authorize_absence(request, request.bucket, request.key));
  if (request.access->last_decision().dialect == policy::Dialect::minio) co_return denial;
  co_return Errc::no_such_key;
}

/// Whether a denial leaves room for what MinIO allows without that action. A Deny by AWS's rules does not.
bool follows_minio(const Request& request, bool is_minio) {
  const identity::Decision& last = request.access->last_decision();
  return is_minio &&
         (last.reason != identity::Decision::Reason::explicit_deny || last.dialect == policy::Dialect::minio);
}

bool has_minio_policy(const Request& request) {
  return request.identity.principal != nullptr && request.identity.principal->has_minio_policy;
}

/// On MinIO, whoever may read a key learns that it is missing. Its built-in policy `readonly` cannot list.
bool learns_of_absence(const Request& request, std::string_view bucket) {
  const identity::Principal* const caller = request.identity.principal.get();
  const KnownBucket* const known = request.access->loaded_bucket(bucket);
  const policy::Policy* const of_bucket =
      known != nullptr && known->access != nullptr ? known->access->policy() : nullptr;
  return has_minio_policy(request) || (of_bucket != nullptr && of_bucket->dialect() == policy::Dialect::minio) ||
         (caller != nullptr && std::ranges::count(caller->policies, "readonly", &identity::NamedPolicy::name) > 0);
}

/// The operation's own action, where RequestAccess::decide_now has not allowed it.
Task<> check_own_action(const Request& request, Need need, std::optional<Result<>> decided) {
  RequestAccess& access = *request.access;
  if (!decided && access.needs_late_keys(need)) {
    if (!continues_upload(*request.operation)) {
      access.set_deferred(true);
      co_return Unit{};
    }
    CO_TRY(co_await load_upload_keys(request, need));
  }
  if (!decided) decided = co_await access.require(need);
  if (*decided) co_return Unit{};
  if (request.operation->handle == list_buckets && decided->code() == Errc::access_denied &&
      follows_minio(request, has_minio_policy(request))) {
    co_return Unit{};  // The handler lists the buckets that the caller may use.
  }
  const auto handle = request.operation->handle;
  if (handle == list_objects || handle == list_objects_v2 || handle == list_object_versions) {
    co_return co_await narrow_to_folder(request, decided->error());
  }
  if (handle == put_object) co_return co_await narrow_to_marker(request, decided->error());
  if (!need.resource.any_key) co_return co_await reveal_if_missing(request, decided->error());
  need.action = action_on_version(need.action);  // The document of DeleteObjects may name only versions.
  const Result<> on_versions = co_await access.require(need);
  if (on_versions.code() == Errc::access_denied) co_return decided->error();
  co_return on_versions;
}

/// The two canned ACLs that share nothing need no further right. Many clients send one of them with every write.
bool sets_acl(const Request& request) {
  const std::string_view canned = request.header("x-amz-acl");
  if (!canned.empty() && canned != "private" && canned != "bucket-owner-full-control") return true;
  constexpr std::string_view kGrant = "x-amz-grant-";
  return std::any_of(request.headers->begin(), request.headers->end(), [kGrant](const auto& field) {
    return iequals(field.name_string().substr(0, kGrant.size()), kGrant);
  });
}

void add_new_object_needs(const Request& request, std::vector<Need>& needs) {
  const auto add = [&](std::string_view action) {
    needs.push_back({.action = action, .resource = {request.bucket, request.key}, .on_new_object = true});
  };
  if (!request.header("x-amz-tagging").empty()) {
    add("s3:PutObjectTagging");
    needs.back().minio_action = "s3:PutObject";
  }
  if (sets_acl(request)) add("s3:PutObjectAcl");
  if (request.has_header(kLockModeHeader) || request.has_header(kRetainUntilHeader)) add("s3:PutObjectRetention");
  if (request.has_header(kLegalHoldHeader)) add("s3:PutObjectLegalHold");
}

void add_bucket_needs(const Request& request, std::vector<Need>& needs) {
  const auto add = [&](std::string_view action) { needs.push_back({action, {.bucket = request.bucket}}); };
  const std::string_view operation = request.operation->name;
  if (request.operation->handle == create_bucket) {
    if (iequals(request.header("x-amz-bucket-object-lock-enabled"), "true")) {
      add("s3:PutBucketVersioning");
      add("s3:PutBucketObjectLockConfiguration");
    }
    if (sets_acl(request)) add("s3:PutBucketAcl");
    if (request.has_header("x-amz-object-ownership")) add("s3:PutBucketOwnershipControls");
  } else if (operation == "PutBucketNotificationConfiguration") {
    add("s3:ListBucket");  // Events disclose keys.
  } else if (operation == "PutBucketReplication") {
    // Replication reads every object, and writes with the credentials of an administrator's target.
    static const TextPairs kEveryKey{{std::string(identity::kEveryKeyBelow), "true"}};
    needs.push_back({"s3:GetObjectVersion", {.bucket = request.bucket, .context = &kEveryKey}});
    add("firn:AddReplicationTarget");
  }
}

/// The further actions on the request's own bucket and key that follow from its head.
std::vector<Need> further_needs(const Request& request) {
  const Operation& operation = *request.operation;
  std::vector<Need> needs;
  if (is_read(operation)) {
    if (operation.handle != get_object_attributes) return needs;
    Need& read = needs.emplace_back(need_of(request, "s3:GetObject"));
    read.minio_action = read.action;
  } else if (operation.scope == Scope::bucket && request.key.empty()) {
    add_bucket_needs(request, needs);
  } else {
    if (creates_object(operation)) add_new_object_needs(request, needs);
    // A condition on the entity tag tells the caller about the contents.
    const std::string_view tag = request.header("If-Match");
    if (!tag.empty() && tag != "*") {
      needs.push_back(
          {.action = "s3:GetObject", .resource = {request.bucket, request.key}, .minio_action = operation.action});
    }
  }
  return needs;
}

/// A missing bucket counts as the caller's own. Release 0.1 took the canonical id, which is still accepted.
Result<> check_expected_owner(const Request& request, std::string_view header, const BucketAccess* bucket) {
  const std::string_view expected = request.header(header);
  if (expected.empty()) return Unit{};
  const identity::Principal* const caller = request.identity.principal.get();
  const std::string_view own = caller != nullptr ? std::string_view(caller->account) : std::string_view();
  const std::string_view owner = bucket != nullptr ? bucket->owner_account() : own;
  if (expected == owner || (owner == own && expected == request.identity.canonical_id)) return Unit{};
  return Errc::access_denied;
}

/// The handler reports a source that cannot be parsed.
Task<> check_source(const Request& request) {
  RequestAccess& access = *request.access;
  if (request.operation->handle == rename_object) {
    const auto key = parse_rename_source(request.header("x-amz-rename-source"), request.bucket);
    if (!key) co_return Unit{};
    const Resource source{.bucket = request.bucket, .name = *key};
    CO_TRY(co_await access.check("s3:GetObject", source));
    co_return co_await access.check("s3:DeleteObject", source);
  }
  const auto source = parse_copy_source(request.header("x-amz-copy-source"));
  if (!source) co_return Unit{};
  const Need need{source->version ? "s3:GetObjectVersion" : "s3:GetObject",
                  {.bucket = source->bucket, .name = source->key},
                  source->version};
  CO_TRY(co_await access.require(need));
  const KnownBucket* const bucket = co_await access.load_bucket(source->bucket);
  co_return check_expected_owner(request, "x-amz-source-expected-bucket-owner", bucket->access);
}

bool has_source(const Operation& operation) {
  return operation.header == "x-amz-copy-source" || operation.handle == rename_object;
}

/// Event targets belong to the default account.
Result<> check_target_owner(const Request& request) {
  if (request.operation->name != "PutBucketNotificationConfiguration") return Unit{};
  const identity::Principal* const caller = request.identity.principal.get();
  if (caller != nullptr && caller->account == identity::kDefaultAccount) return Unit{};
  return client_error(Errc::access_denied, "Only principals of the default account can use event targets.");
}

/// As on AWS, no policy lets another account manage a bucket's policy.
Result<> check_policy_owner(const Request& request, const BucketAccess& bucket) {
  const std::string_view action = request.operation->action;
  if (!action.ends_with("BucketPolicy")) return Unit{};
  const identity::Principal* const caller = request.identity.principal.get();
  if (caller != nullptr &&
      (caller->subject == identity::Subject::server_root || caller->account == bucket.owner_account())) {
    return Unit{};
  }
  return client_error(Errc::method_not_allowed, "Only the account that owns the bucket can manage its policy.");
}

/// An ACL's grant to write covers only the uploads that the grantee's account has begun.
bool needs_initiator(const Request& request) {
  const std::string_view action = request.operation->action;
  return request.access->last_decision().reason == identity::Decision::Reason::acl &&
         (action == "s3:AbortMultipartUpload" || action == "s3:ListMultipartUploadParts");
}

Task<> check_initiator(const Request& request) {
  CO_TRY_LET(const Uuid id, upload_id(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const auto upload = co_await request.store->find_upload(bucket, request.key, id);
  if (upload.code() == Errc::no_such_upload) co_return Unit{};
  if (!upload) co_return upload.error();
  const identity::Principal* const caller = request.identity.principal.get();
  const BucketAccess* const access = bucket_access_of(request);
  std::string_view owner = upload->attributes.owner;
  if (owner.empty() && access != nullptr) owner = access->owner_account();
  if (caller != nullptr && caller->account == owner) co_return Unit{};
  co_return client_error(Errc::access_denied, "Only the bucket's owner and the initiator have access to an upload.");
}

Task<> check_further(const Request& request, std::vector<Need> needs) {
  CO_TRY(check_target_owner(request));
  for (const Need& need : needs) CO_TRY(co_await request.access->require(need));
  if (has_source(*request.operation)) CO_TRY(co_await check_source(request));
  co_return Unit{};
}

/// Checks that follow the handler: it was authorised, and its result tells the caller nothing that it may not know.
Task<Reply> check_result(const Request& request, Result<Reply> reply) {
  if (reply && request.access->is_deferred()) co_return error(Errc::internal, "the handler ran without a decision");
  if (is_missing(reply.code())) CO_TRY(co_await authorize_absence(request, request.bucket, request.key));
  co_return reply;
}

}  // namespace

Task<Reply> run_operation(const Operation& operation, Request& request) {
  RequestAccess& access = *request.access;
  request.operation = &operation;
  request.found_bucket = nullptr;
  const KnownBucket* bucket = nullptr;
  if (operation.scope != Scope::service && operation.handle != create_bucket) {
    bucket = access.known_bucket(request.bucket);
    if (bucket == nullptr) bucket = co_await access.load_bucket(request.bucket);
    request.found_bucket = &bucket->found;
  }
  if (!operation.unauthenticated) {
    const Need need = own_need(request);
    auto decided = access.decide_now(need);
    if (!decided || !*decided) CO_TRY(co_await check_own_action(request, need, std::move(decided)));
    if (bucket != nullptr && bucket->access != nullptr) CO_TRY(check_policy_owner(request, *bucket->access));
    if (needs_initiator(request)) CO_TRY(co_await check_initiator(request));
  }
  if (operation.method != Verb::options) CO_TRY(reject_missing_extensions(request));
  if (operation.scope == Scope::service || is_absent(operation)) co_return co_await operation.handle(request);
  if (operation.validate != nullptr) CO_TRY(operation.validate(request));
  CO_TRY(check_expected_owner(request, "x-amz-expected-bucket-owner", bucket != nullptr ? bucket->access : nullptr));
  if (!operation.unauthenticated) {
    std::vector<Need> needs = further_needs(request);
    if (!needs.empty() || has_source(operation)) CO_TRY(co_await check_further(request, std::move(needs)));
  }
  const metadata::Bucket* const found = bucket != nullptr && bucket->found ? &*bucket->found : nullptr;
  if (bucket != nullptr && found == nullptr) {
    // DeleteBucket works by name, and must not reach a bucket that was created after the decision.
    const bool is_final = bucket->found.code() == Errc::replica_not_ready || operation.handle == delete_bucket;
    if (is_final) co_return bucket->found.error();
  }
  if (found != nullptr && found->access != metadata::BucketAccess::writable && changes_replicated_state(operation)) {
    CO_TRY(co_await metadata::check_writable(request.store->metadata(), *found));
  }
  const auto start = std::chrono::steady_clock::now();
  Result<Reply> reply = co_await operation.handle(request);
  access.quota().reset();
  const bool is_slow = std::chrono::steady_clock::now() - start >= metadata::kRetirementDelay / 2;
  if (found != nullptr && is_slow && depends_on_contents(operation, reply)) {
    CO_TRY(co_await check_not_retired(request, found->id));
  }
  if (reply && !access.is_deferred()) co_return reply;
  co_return co_await check_result(request, std::move(reply));
}

Task<> authorize_absence(const Request& request, std::string_view bucket, std::string_view key) {
  const TextPairs prefix = absence_keys(key);
  const Need need{"s3:ListBucket", {.bucket = bucket, .context = &prefix}};
  std::optional<Result<>> decided = request.access->decide_now(need);
  if (!decided) decided = co_await request.access->require(need);
  if (decided->code() == Errc::access_denied && follows_minio(request, learns_of_absence(request, bucket))) {
    co_return Unit{};
  }
  co_return *std::move(decided);
}

Result<> authorize(const Request& request, std::string_view action, const Resource& resource) {
  return request.access->check_policies(action, resource);
}

Result<> authorize_object(const Request& request, const metadata::Object& object) {
  return request.access->recheck(request.bucket, request.key, object);
}

Result<> authorize_source(const Request& request, std::string_view bucket, std::string_view key,
                          const metadata::Object& object) {
  return request.access->recheck(bucket, key, object);
}

Result<> authorize_new_tags(const Request& request, const metadata::NameValues& tags) {
  TextPairs keys;
  add_tag_keys(keys, tags);
  for (const std::string_view action : {"s3:PutObject", "s3:PutObjectTagging"}) {
    TRY(request.access->require_by_policies(
        {.action = action,
         .resource = {.bucket = request.bucket, .name = request.key, .context = &keys},
         .on_new_object = true,
         .minio_action = "s3:PutObject"}));
  }
  return Unit{};
}

Task<> check_access(const Request& request, std::string_view action, Resource resource) {
  return request.access->check(action, resource);
}

Task<> authorize_document(const Request& request, TextPairs keys) {
  RequestAccess& access = *request.access;
  access.set_late_keys(std::move(keys));
  if (!access.is_deferred()) co_return Unit{};
  const Need need = own_need(request);
  CO_TRY(co_await access.require(need));
  access.set_deferred(false);
  co_return Unit{};
}

Task<> authenticate_form(Request& request, FormSignature form) {
  RequestCredentials& credentials = request.access->credentials();
  const SignatureAuthenticator authenticator(credentials);
  Result<CredentialPtr> signer = authenticator.authenticate(form);
  if (credentials.missed()) {
    CO_TRY(co_await credentials.load());
    signer = authenticator.authenticate(form);
  }
  if (!signer) co_return signer.error();
  assign_identity(request.identity, (*signer)->access_key, (*signer)->principal);
  request.access->arrival().signature = Arrival::Signed::in_form;
  request.access->arrival().is_version_2 = form.credential.empty();
  co_return Unit{};
}

Task<> authorize_form(Request& request) {
  CO_TRY(reject_missing_extensions(request));
  const Need need{"s3:PutObject", {.bucket = request.bucket, .name = request.key}};
  CO_TRY(co_await request.access->require(need));
  co_return co_await check_further(request, further_needs(request));
}

const BucketAccess* bucket_access_of(const Request& request) {
  const KnownBucket* const bucket = request.access->loaded_bucket(request.bucket);
  return bucket != nullptr ? bucket->access : nullptr;
}

Result<BucketId> bucket_id(const Request& request) {
  FIRN_ASSERT(request.found_bucket != nullptr);
  const Result<metadata::Bucket>& found = *request.found_bucket;
  if (!found) return found.error();
  return found->id;
}

}  // namespace firn::gateway
