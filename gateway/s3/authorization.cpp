#include "s3/authorization.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>

#include "firn/base/assert.h"
#include "firn/metadata/sites.h"
#include "firn/objects/store.h"
#include "s3/handlers.h"
#include "s3/operations.h"

namespace firn::gateway {

namespace {

struct VersionAction {
  std::string_view current, version;
};
constexpr auto kVersionActions = std::to_array<VersionAction>({
    {"s3:GetObject", "s3:GetObjectVersion"},
    {"s3:DeleteObject", "s3:DeleteObjectVersion"},
    {"s3:GetObjectAttributes", "s3:GetObjectVersionAttributes"},
    {"s3:GetObjectAcl", "s3:GetObjectVersionAcl"},
    {"s3:PutObjectAcl", "s3:PutObjectVersionAcl"},
    {"s3:GetObjectTagging", "s3:GetObjectVersionTagging"},
    {"s3:PutObjectTagging", "s3:PutObjectVersionTagging"},
    {"s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging"},
});

/// These change only the state of one site, so a replica accepts them.
constexpr auto kLocalOperations = std::to_array<std::string_view>({
    "AbortMultipartUpload",
    "DeleteBucketReplication",
    "PutBucketNotificationConfiguration",
    "PutBucketReplication",
    "RestoreObject",
});

bool changes_replicated_state(const Operation& operation) {
  return operation.method != Verb::get && operation.method != Verb::head &&
         std::ranges::find(kLocalOperations, operation.name) == kLocalOperations.end();
}

bool depends_on_contents(const Operation& operation, const Result<Reply>& reply) {
  if (reply) return operation.handle != delete_bucket;
  return reply.code() == Errc::no_such_key || reply.code() == Errc::no_such_version;
}

/// Errc::replica_not_ready if site replication has retired the bucket since the request looked it up. The reply would
/// then describe a bucket that is being emptied.
Task<> check_not_retired(const Request& request, BucketId bucket) {
  const auto now = co_await request.store->metadata().find_bucket(request.bucket);
  const bool changed = now ? now->id != bucket : now.code() == Errc::no_such_bucket;
  if (!changed) co_return Unit{};
  co_return client_error(Errc::replica_not_ready, "The bucket was replaced or deleted during the request. Try again.");
}

}  // namespace

std::string_view action_on_version(std::string_view action) {
  const auto* const row = std::ranges::find(kVersionActions, action, &VersionAction::current);
  return row == kVersionActions.end() ? action : row->version;
}

Task<Reply> run_operation(const Operation& operation, Request& request) {
  request.operation = &operation;
  request.found_bucket = nullptr;
  if (operation.unauthenticated) co_return co_await operation.handle(request);
  CO_TRY(authorize_operation(operation, request));
  std::optional<Result<metadata::Bucket>> bucket;
  if (operation.scope != Scope::service && !is_absent(operation)) {
    if (operation.handle != create_bucket) {
      request.found_bucket = &bucket.emplace(co_await request.store->find_bucket(request.bucket));
    }
    if (operation.validate != nullptr) CO_TRY(operation.validate(request));
    CO_TRY(check_expected_owner(request, "x-amz-expected-bucket-owner"));
  }
  if (bucket && bucket->code() == Errc::replica_not_ready) co_return bucket->error();
  if (!bucket || !*bucket) co_return co_await operation.handle(request);

  const metadata::Bucket& found = **bucket;
  if (found.access != metadata::BucketAccess::writable && changes_replicated_state(operation)) {
    CO_TRY(co_await metadata::check_writable(request.store->metadata(), found));
  }
  const auto start = std::chrono::steady_clock::now();
  Result<Reply> reply = co_await operation.handle(request);
  const bool is_slow = std::chrono::steady_clock::now() - start >= metadata::kRetirementDelay / 2;
  if (is_slow && depends_on_contents(operation, reply)) CO_TRY(co_await check_not_retired(request, found.id));
  co_return reply;
}

Result<> authorize_operation(const Operation& operation, const Request& request) {
  const Resource resource{.bucket = request.bucket, .name = request.key, .any_key = operation.handle == delete_objects};
  // The document of DeleteObjects may name keys, versions or both.
  if (resource.any_key && authorize(request, operation.action, resource)) return Unit{};
  const bool of_version = resource.any_key || request.query.has("versionId");
  return authorize(request, of_version ? action_on_version(operation.action) : operation.action, resource);
}

Result<> authorize(const Request& request, std::string_view action, const Resource& resource) {
  if (!root_only_authorizer().allows(request.identity, action, resource)) return Errc::access_denied;
  return Unit{};
}

// SKELETON
Result<> authorize_object(const Request&, const metadata::Object&) { return Unit{}; }
Result<> authorize_source(const Request&, std::string_view, std::string_view, const metadata::Object&) {
  return Unit{};
}
Task<> check_access(const Request& request, std::string_view action, Resource resource) {
  co_return authorize(request, action, resource);
}
Task<> authenticate_form(Request&, FormSignature) { co_return Errc::not_implemented; }
Task<> authorize_form(Request&) { co_return Errc::not_implemented; }
const BucketAccess* bucket_access_of(const Request&) { return nullptr; }

Result<> check_expected_owner(const Request& request, std::string_view header) {
  const std::string_view expected = request.header(header);
  if (!expected.empty() && expected != request.identity.canonical_id) return Errc::access_denied;
  return Unit{};
}

Result<BucketId> bucket_id(const Request& request) {
  FIRN_ASSERT(request.found_bucket != nullptr);
  const Result<metadata::Bucket>& found = *request.found_bucket;
  if (!found) return found.error();
  return found->id;
}

}  // namespace firn::gateway
