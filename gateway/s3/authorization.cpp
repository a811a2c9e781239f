#include "s3/authorization.h"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "auth/authenticator.h"
#include "firn/base/assert.h"
#include "firn/base/try.h"
#include "firn/metadata/sites.h"
#include "firn/objects/store.h"
#include "load/throttle.h"
#include "s3/copy_source.h"
#include "s3/fallbacks.h"
#include "s3/further_rights.h"
#include "s3/minio/dialect.h"
#include "s3/minio/extensions.h"
#include "s3/operations.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"
#include "s3/upload_id.h"

namespace firn::gateway {

namespace {

bool changes_replicated_state(const Operation& operation) { return !is_read(operation) && !operation.rules.is_local; }

bool is_missing(std::optional<Errc> code) { return code == Errc::no_such_key || code == Errc::no_such_version; }

bool depends_on_contents(const Operation& operation, const Result<Reply>& reply) {
  return reply ? operation.rules.bucket != BucketUse::deletes : is_missing(reply.code());
}

/// Errc::replica_not_ready if site replication has retired the bucket since the request looked it up. The reply would
/// then describe a bucket that is being emptied.
Task<> check_not_retired(const Request& request, BucketId bucket) {
  const auto now = co_await request.store->metadata().find_bucket(request.bucket);
  const bool changed = now ? now->id != bucket : now.code() == Errc::no_such_bucket;
  if (!changed) co_return Unit{};
  co_return client_error(Errc::replica_not_ready, "The bucket was replaced or deleted during the request. Try again.");
}

Need own_need(const Request& request) {
  Need need = need_of(request, request.operation->action);
  need.resource.any_key = request.operation->rules.has_keys_in_body;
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
  const auto upload = co_await metadata_of(request).find_upload(*bucket, request.key, *id);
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
  if (decided->code() != Errc::access_denied) co_return *decided;
  co_return co_await fall_back(request, need, decided->error());
}

/// As on AWS, no policy lets another account manage a bucket's policy.
Result<> check_policy_owner(const Request& request, const BucketAccess& bucket) {
  const identity::Principal* const caller = request.identity.principal.get();
  if (caller != nullptr &&
      (caller->subject == identity::Subject::server_root || caller->account == bucket.owner_account())) {
    return Unit{};
  }
  return client_error(Errc::method_not_allowed, "Only the account that owns the bucket can manage its policy.");
}

/// An ACL's grant to write covers only the uploads that the grantee's account has begun.
Task<> check_initiator(const Request& request) {
  CO_TRY_LET(const Uuid id, upload_id(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const auto upload = co_await metadata_of(request).find_upload(bucket, request.key, id);
  if (upload.code() == Errc::no_such_upload) co_return Unit{};
  if (!upload) co_return upload.error();
  const identity::Principal* const caller = request.identity.principal.get();
  const BucketAccess* const access = bucket_access_of(request);
  std::string_view owner = upload->attributes.owner;
  if (owner.empty() && access != nullptr) owner = access->owner_account();
  if (caller != nullptr && caller->account == owner) co_return Unit{};
  co_return client_error(Errc::access_denied, "Only the bucket's owner and the initiator have access to an upload.");
}

Task<> check_caller(const Request& request) {
  if (request.operation->rules.callers == Callers::owner) {
    const BucketAccess* const bucket = bucket_access_of(request);
    co_return bucket != nullptr ? check_policy_owner(request, *bucket) : Result<>();
  }
  if (request.access->last_decision().reason != identity::Decision::Reason::acl) co_return Unit{};
  co_return co_await check_initiator(request);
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
  const KnownBucket* source = nullptr;
  if (operation.scope != Scope::service && operation.rules.bucket != BucketUse::creates) {
    bucket = access.buckets().known(request.bucket);
    if (bucket == nullptr) bucket = co_await access.buckets().load(request.bucket);
    request.found_bucket = &bucket->found;
    if (operation.method != Verb::options && has_minio_dialect(request)) CO_TRY(translate_from_minio(request));
    if (operation.rules.source == SourceRights::read) source = co_await load_source_bucket(request);
  }
  if (!operation.unauthenticated) {
    const Need need = own_need(request);
    auto decided = access.decide_now(need);
    if (!decided || !*decided) CO_TRY(co_await check_own_action(request, need, std::move(decided)));
    if (operation.rules.callers != Callers::all) CO_TRY(co_await check_caller(request));
  }
  if (operation.method != Verb::options) CO_TRY(reject_missing_extensions(request));
  if (operation.scope == Scope::service || is_absent(operation)) co_return co_await operation.handle(request);
  if (operation.validate != nullptr) CO_TRY(operation.validate(request));
  CO_TRY(check_expected_owner(request, "x-amz-expected-bucket-owner", bucket != nullptr ? bucket->access : nullptr));
  if (!operation.unauthenticated) {
    std::vector<Need> needs = further_needs(request);
    if (!needs.empty() || operation.rules.source != SourceRights::none) {
      CO_TRY(co_await check_further(request, std::move(needs)));
    }
    if (Throttle::limits(bucket) || Throttle::limits(source)) {
      CO_TRY(co_await request.throttle->admit_bucket(bucket, source));
    }
  }
  const metadata::Bucket* const found = bucket != nullptr && bucket->found ? &*bucket->found : nullptr;
  if (bucket != nullptr && found == nullptr) {
    // DeleteBucket works by name, and must not reach a bucket that was created after the decision.
    const bool is_final =
        bucket->found.code() == Errc::replica_not_ready || operation.rules.bucket == BucketUse::deletes;
    if (is_final) co_return bucket->found.error();
  }
  if (found != nullptr && found->access != metadata::BucketAccess::writable && changes_replicated_state(operation)) {
    CO_TRY(co_await metadata::check_writable(metadata_of(request), *found));
  }
  if (operation.rules.source == SourceRights::read) CO_TRY(co_await check_source_is_current(request));
  const bool has_waited = found != nullptr && request.throttle->has_waited();
  if (has_waited && operation.rules.bucket == BucketUse::deletes)
    CO_TRY(co_await check_not_retired(request, found->id));
  const auto start = std::chrono::steady_clock::now();
  Result<Reply> reply = co_await operation.handle(request);
  request.quota_share.reset();
  const bool is_slow = has_waited || std::chrono::steady_clock::now() - start >= metadata::kRetirementDelay / 2;
  if (found != nullptr && is_slow && depends_on_contents(operation, reply)) {
    CO_TRY(co_await check_not_retired(request, found->id));
  }
  if (reply && !access.is_deferred()) co_return reply;
  co_return co_await check_result(request, std::move(reply));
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
  if (request.throttle->limits_caller()) CO_TRY(co_await request.throttle->admit_caller());
  co_return Unit{};
}

Task<> authorize_form(Request& request) {
  CO_TRY(reject_missing_extensions(request));
  const Need need{"s3:PutObject", {.bucket = request.bucket, .name = request.key}};
  CO_TRY(co_await request.access->require(need));
  CO_TRY(co_await check_further(request, further_needs(request)));
  const KnownBucket* const bucket = request.access->buckets().loaded(request.bucket);
  if (Throttle::limits(bucket)) CO_TRY(co_await request.throttle->admit_bucket(bucket));
  co_return Unit{};
}

const BucketAccess* bucket_access_of(const Request& request) {
  const KnownBucket* const bucket = request.access->buckets().loaded(request.bucket);
  return bucket != nullptr ? bucket->access : nullptr;
}

Result<BucketId> bucket_id(const Request& request) {
  FIRN_ASSERT(request.found_bucket != nullptr);
  const Result<metadata::Bucket>& found = *request.found_bucket;
  if (!found) return found.error();
  return found->id;
}

}  // namespace firn::gateway
