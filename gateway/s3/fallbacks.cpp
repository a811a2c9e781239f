#include "s3/fallbacks.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/minio/dialect.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

/// The condition keys of the question whether `key` exists. The right to the folder of that name covers it.
TextPairs absence_keys(std::string_view key) {
  return {{"s3:prefix", std::string(key)}, {"firn:folder", std::string(key) + '/'}};
}

/// Turns the denial of a listing of "raw" into a listing of "raw/", if a policy asks for that by firn:folder.
Task<> narrow_to_folder(const Request& request, Error denial) {
  RequestAccess& access = *request.access;
  const std::string* const prefix = request.query.find("prefix");
  if (prefix == nullptr) co_return denial;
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
  if (!is_marker) co_return denial;
  const TextPairs folder{{"firn:folder", std::string(request.key)}};
  const Need need{"s3:PutObject", {.bucket = request.bucket, .name = request.key, .context = &folder}};
  if (!access.check_policies(need.action, need.resource)) co_return denial;
  CO_TRY(co_await access.require(need));
  access.limit_to_folder();
  co_return Unit{};
}

/// Turns the denial of a read into NoSuchKey if the key is missing and the caller may list it.
Task<> reveal_if_missing(const Request& request, Error denial) {
  const auto bucket = bucket_id(request);
  if (!bucket || request.query.has("versionId")) co_return denial;
  const TextPairs prefix = absence_keys(request.key);
  const Resource listed{.bucket = request.bucket, .context = &prefix};
  if (!request.access->check_policies("s3:ListBucket", listed)) co_return denial;
  const auto found = co_await find_version(request, *bucket, request.key);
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

/// On MinIO, a caller that may read a key learns that it is missing. Its built-in policy `readonly` cannot list.
bool learns_of_absence(const Request& request, std::string_view bucket) {
  const identity::Principal* const caller = request.identity.principal.get();
  const KnownBucket* const known = request.access->buckets().loaded(bucket);
  const policy::Policy* const of_bucket =
      known != nullptr && known->access != nullptr ? known->access->policy() : nullptr;
  return has_minio_policy(request) || has_minio_dialect(request, bucket) ||
         (of_bucket != nullptr && of_bucket->dialect() == policy::Dialect::minio) ||
         (caller != nullptr && std::ranges::count(caller->policies, "readonly", &identity::NamedPolicy::name) > 0);
}

}  // namespace

Task<> fall_back(const Request& request, Need need, Error denial) {
  const Fallback fallback = request.operation->rules.fallback;
  // These two also follow a Deny, because their handlers decide each bucket or version by another action.
  if (fallback == Fallback::usable_buckets && follows_minio(request, has_minio_policy(request))) co_return Unit{};
  if (fallback == Fallback::versions) {
    need.action = action_on_version(need.action);
    const Result<> on_versions = co_await request.access->require(need);
    co_return on_versions.code() == Errc::access_denied ? denial : on_versions;
  }
  if (request.access->was_denied_explicitly()) co_return denial;
  if (fallback == Fallback::usable_buckets && identity::has_resource_mark(request.identity.principal.get())) {
    co_return Unit{};
  }
  if (fallback == Fallback::folder) co_return co_await narrow_to_folder(request, std::move(denial));
  if (fallback == Fallback::marker) co_return co_await narrow_to_marker(request, std::move(denial));
  if (fallback == Fallback::missing_key) co_return co_await reveal_if_missing(request, std::move(denial));
  co_return denial;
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

}  // namespace firn::gateway
