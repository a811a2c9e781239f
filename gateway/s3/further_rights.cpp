#include "s3/further_rights.h"

#include <algorithm>

#include "firn/base/try.h"
#include "load/throttle.h"
#include "s3/access/new_object.h"
#include "s3/copy_source.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/operation.h"
#include "s3/request_access.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

void add_new_object_needs(const Request& request, std::vector<Need>& needs) {
  const auto add = [&](std::string_view action) {
    needs.push_back({.action = action, .resource = {request.bucket, request.key}, .on_new_object = true});
  };
  if (!request.header("x-amz-tagging").empty()) {
    add("s3:PutObjectTagging");
    needs.back().minio_action = "s3:PutObject";
  }
  if (sets_acl(request) && !ignores_acls(request)) add("s3:PutObjectAcl");
  if (request.has_header(kLockModeHeader) || request.has_header(kRetainUntilHeader)) add("s3:PutObjectRetention");
  if (request.has_header(kLegalHoldHeader)) add("s3:PutObjectLegalHold");
}

void add_bucket_needs(const Request& request, std::vector<Need>& needs) {
  const auto add = [&](std::string_view action) { needs.push_back({action, {.bucket = request.bucket}}); };
  const Further further = request.operation->rules.further;
  if (further == Further::new_bucket) {
    if (iequals(request.header("x-amz-bucket-object-lock-enabled"), "true")) {
      add("s3:PutBucketVersioning");
      add("s3:PutBucketObjectLockConfiguration");
    }
    if (request.has_header("x-amz-object-ownership")) add("s3:PutBucketOwnershipControls");
  } else if (further == Further::quota) {
    // A caller that may create any bucket gains nothing by recreating this one without its quota.
    const auto has = [&](std::string_view action) { return request.access->check_policies(action, {}).has_value(); };
    if (has_quota(request) && !has("s3:CreateBucket") && !has("admin:SetBucketQuota")) add("firn:ClearQuota");
    if (Throttle::limits(request.access->buckets().loaded(request.bucket)) && !has("s3:CreateBucket")) {
      needs.push_back({"firn:ClearLimit", {}});
    }
  } else if (further == Further::notification) {
    add("s3:ListBucket");  // Events disclose keys.
  } else if (further == Further::replication) {
    // Replication reads every object, and writes with the credentials of an administrator's target.
    static const TextPairs kEveryKey{{std::string(identity::kEveryKeyBelow), "true"}};
    needs.push_back({"s3:GetObjectVersion", {.bucket = request.bucket, .context = &kEveryKey}});
    add("firn:AddReplicationTarget");
  }
}

/// The handler reports a source that cannot be parsed.
Task<> check_source(const Request& request) {
  RequestAccess& access = *request.access;
  if (request.operation->rules.source == SourceRights::read_and_delete) {
    const auto key = rename_source_of(request);
    if (!key) co_return Unit{};
    const Resource source{.bucket = request.bucket, .name = *key};
    CO_TRY(co_await access.check("s3:GetObject", source));
    co_return co_await access.check("s3:DeleteObject", source);
  }
  const auto source = copy_source_of(request);
  if (!source) co_return Unit{};
  const Need need{source->version ? "s3:GetObjectVersion" : "s3:GetObject",
                  {.bucket = source->bucket, .name = source->key},
                  source->version};
  CO_TRY(co_await access.require(need));
  const KnownBucket* const bucket = co_await access.buckets().load(source->bucket);
  co_return check_expected_owner(request, "x-amz-source-expected-bucket-owner", bucket->access);
}

/// Event targets belong to the default account.
Result<> check_target_owner(const Request& request) {
  if (request.operation->rules.further != Further::notification) return Unit{};
  const identity::Principal* const caller = request.identity.principal.get();
  if (caller != nullptr && caller->account == identity::kDefaultAccount) return Unit{};
  return client_error(Errc::access_denied, "Only principals of the default account can use event targets.");
}

}  // namespace

bool sets_acl(const Request& request) {
  const std::string_view canned = request.header("x-amz-acl");
  if (!canned.empty() && canned != "private" && canned != "bucket-owner-full-control") return true;
  constexpr std::string_view kGrant = "x-amz-grant-";
  return std::any_of(request.headers->begin(), request.headers->end(), [kGrant](const auto& field) {
    return iequals(field.name_string().substr(0, kGrant.size()), kGrant);
  });
}

Need need_of(const Request& request, std::string_view action) {
  Need need{action, {.bucket = request.bucket, .name = request.key}};
  if (request.key.empty() || !request.query.has("versionId")) return need;
  // Operations that write a new object ignore the parameter.
  if (action == "s3:PutObject") return need;
  need.action = action_on_version(action);
  need.version = asked_version(request).value_or(std::nullopt);
  return need;
}

std::vector<Need> further_needs(const Request& request) {
  const Operation& operation = *request.operation;
  std::vector<Need> needs;
  if (operation.rules.further == Further::contents) {
    Need& read = needs.emplace_back(need_of(request, "s3:GetObject"));
    read.minio_action = read.action;
  } else if (request.key.empty()) {
    add_bucket_needs(request, needs);
  } else if (!is_read(operation)) {
    if (operation.rules.further == Further::new_object) add_new_object_needs(request, needs);
    // A condition on the entity tag tells the caller about the contents.
    const std::string_view tag = request.header("If-Match");
    if (!tag.empty() && tag != "*") {
      needs.push_back(
          {.action = "s3:GetObject", .resource = {request.bucket, request.key}, .minio_action = operation.action});
    }
  }
  return needs;
}

Task<> check_further(const Request& request, std::vector<Need> needs) {
  CO_TRY(check_target_owner(request));
  for (const Need& need : needs) CO_TRY(co_await request.access->require(need));
  if (request.operation->rules.source != SourceRights::none) CO_TRY(co_await check_source(request));
  co_return Unit{};
}

Result<> check_expected_owner(const Request& request, std::string_view header, const BucketAccess* bucket) {
  const std::string_view expected = request.header(header);
  if (expected.empty()) return Unit{};
  const identity::Principal* const caller = request.identity.principal.get();
  const std::string_view own = caller != nullptr ? std::string_view(caller->account) : std::string_view();
  const std::string_view owner = bucket != nullptr ? bucket->owner_account() : own;
  if (expected == owner || (owner == own && expected == request.identity.canonical_id)) return Unit{};
  return Errc::access_denied;
}

}  // namespace firn::gateway
