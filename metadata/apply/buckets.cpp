#include "apply/buckets.h"

#include <algorithm>

#include "apply/context.h"
#include "changes/change_log.h"
#include "lifecycle/due_rows.h"
#include "rows/scoped.h"
#include "sites/bindings.h"

namespace firn::metadata {
namespace {

/// AWS's default quota. All buckets are kept in memory.
constexpr std::uint64_t kBucketsMax = 10'000;
/// Rows of feature level 2 that go with the deletion itself. Any others are swept.
constexpr std::uint32_t kRowsDroppedAtOnce = 100;

}  // namespace

Result<bool> drop_scope(Context& context, BucketId bucket, std::uint32_t limit) {
  if (context.progress.feature_level < 2) return false;
  TRY_LET(std::uint32_t dropped, drop_scoped_rows(context.state, bucket, limit));
  for (const auto drop : {drop_change_rows, drop_due_rows}) {
    if (dropped >= limit) break;
    TRY_LET(const std::uint32_t more, drop(context, bucket, limit - dropped));
    dropped += more;
  }
  return dropped >= limit;
}

Result<bool> drop_uploads(Context& context, BucketId bucket, std::uint32_t& budget) {
  const std::string prefix = keys::uploads_prefix(bucket);
  const auto cursor = context.state.scan(Family::uploads, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(const Upload upload, unseal_row<Upload>(Family::uploads, cursor->key(), cursor->value()));
    TRY_LET(const std::uint32_t dropped, drop_upload(context, bucket, upload, budget));
    budget -= dropped;
    // The limit may have been reached within an upload.
    if (budget == 0) return true;
  }
  TRY(cursor->status());
  return false;
}

void erase_bucket_name(Context& context, const Bucket& bucket) {
  --context.progress.buckets;
  // A number that was assigned is used once, however late its creation is tried again.
  context.progress.next_bucket = std::max(context.progress.next_bucket, bucket.id.value + 1);
  context.state.erase(Family::buckets, keys::bucket_by_name(bucket.name));
  context.outcome.removed = bucket;
}

Result<> expect_bucket(const Context& context, BucketId bucket) {
  std::string ignored;
  TRY_LET(const bool found, context.state.get(Family::buckets, keys::bucket_by_id(bucket), ignored));
  return found ? Result<>() : Errc::no_such_bucket;
}

Result<> change_usage(Context& context, BucketId bucket, UsageChange change) {
  const bool changes_versions = (change.objects | change.bytes | change.noncurrent_versions | change.noncurrent_bytes |
                                 change.delete_markers | change.tiered_versions | change.tiered_bytes) != 0;
  if (!changes_versions && change.uploads == 0) return {};
  const std::string key = keys::bucket_usage(bucket);
  TRY_LET(const auto found, load<BucketUsage>(context.state, Family::buckets, key));
  // Uploads of a deleted bucket are swept after its usage row went.
  if (!found) return changes_versions ? Errc::no_such_bucket : Result<>();
  BucketUsage usage = *found;
  usage.objects += static_cast<std::uint64_t>(change.objects);
  usage.bytes += static_cast<std::uint64_t>(change.bytes);
  usage.uploads += static_cast<std::uint64_t>(change.uploads);
  usage.noncurrent_versions += static_cast<std::uint64_t>(change.noncurrent_versions);
  usage.noncurrent_bytes += static_cast<std::uint64_t>(change.noncurrent_bytes);
  usage.delete_markers += static_cast<std::uint64_t>(change.delete_markers);
  usage.tiered_versions += static_cast<std::uint64_t>(change.tiered_versions);
  usage.tiered_bytes += static_cast<std::uint64_t>(change.tiered_bytes);
  store(context.state, Family::buckets, key, usage);
  return {};
}

Answer apply(Context& context, CreateBucket&& create) {
  const std::string key = keys::bucket_by_name(create.name);
  TRY_LET(const auto existing, load<Bucket>(context.state, Family::buckets, key));
  TRY_LET(const auto assigned, load<Bucket>(context.state, Family::buckets, keys::assigned_bucket(create.name)));
  if (existing || assigned) return error(Errc::bucket_already_owned_by_you);
  if (context.progress.buckets >= kBucketsMax) return error(Errc::too_many_buckets);
  if (create.id.value != 0 && create.id.value < context.progress.next_bucket) {
    return error(Errc::conditional_request_conflict,
                 "bucket " + std::to_string(create.id.value) + " has an ID that is no longer available");
  }
  ++context.progress.buckets;
  Bucket bucket{.id = create.id.value != 0 ? create.id : BucketId{context.progress.next_bucket++},
                .name = std::move(create.name),
                .created_ms = context.now_ms,
                .location = std::move(create.location)};
  store(context.state, Family::buckets, key, bucket);
  put_row(context.state, Family::buckets, keys::bucket_by_id(bucket.id), bucket.name);
  store(context.state, Family::buckets, keys::bucket_usage(bucket.id), BucketUsage{});
  context.outcome.created = bucket;
  return AnswerValue(std::move(bucket));
}

Answer apply(Context& context, DeleteBucket&& remove) {
  const std::string key = keys::bucket_by_name(remove.name);
  TRY_LET(const auto bucket, load<Bucket>(context.state, Family::buckets, key));
  if (!bucket || (remove.id.value != 0 && remove.id != bucket->id)) return error(Errc::no_such_bucket);
  TRY(record_deletion(context, bucket->id));
  const std::string usage_key = keys::bucket_usage(bucket->id);
  TRY_LET(const auto usage, load<BucketUsage>(context.state, Family::buckets, usage_key));
  if (!usage) return corrupt_row(Family::buckets, usage_key, "missing");
  if (usage->noncurrent_versions != 0 || usage->delete_markers != 0) {
    return client_error(Errc::bucket_not_empty, "The bucket is not empty. Delete all versions and delete markers.");
  }
  if (usage->objects != 0) return error(Errc::bucket_not_empty);
  TRY_LET(const bool is_warehouse, kNamespaceRows.any(context.state, bucket->id, {}));
  if (is_warehouse) return client_error(Errc::bucket_not_empty, "The bucket has Iceberg namespaces. Drop them first.");
  TRY_LET(const bool rows_remain, drop_scope(context, bucket->id, kRowsDroppedAtOnce));
  const bool more = rows_remain || usage->uploads != 0;
  erase_bucket_name(context, *bucket);
  context.state.erase(Family::buckets, keys::bucket_by_id(bucket->id));
  context.state.erase(Family::buckets, usage_key);
  if (more) put_row(context.state, Family::buckets, keys::deleted_bucket(bucket->id), {});
  return AnswerValue(SweepState{.more = more});
}

Answer apply(Context& context, SweepBucket&& sweep) {
  const std::string deleted = keys::deleted_bucket(sweep.bucket);
  TRY_LET(const auto marked, get_row(context.state, Family::buckets, deleted));
  if (!marked) return AnswerValue(SweepState{});
  std::uint32_t left = sweep.limit;
  TRY_LET(const bool uploads_remain, drop_uploads(context, sweep.bucket, left));
  if (uploads_remain) return AnswerValue(SweepState{.more = true});
  TRY_LET(const bool more, drop_scope(context, sweep.bucket, left));
  if (!more) context.state.erase(Family::buckets, deleted);
  return AnswerValue(SweepState{.more = more});
}

Answer apply(Context& context, AssignBucket&& assign) {
  const std::string key = keys::assigned_bucket(assign.name);
  TRY_LET(const auto own, get_row(context.state, Family::buckets, keys::bucket_by_name(assign.name)));
  TRY_LET(const auto assigned, load<Bucket>(context.state, Family::buckets, key));
  const BucketId before = assigned ? assigned->id : BucketId{};
  if (own || before != assign.instead_of) return error(Errc::bucket_already_owned_by_you);
  if (!assigned) {
    if (context.progress.buckets >= kBucketsMax) return error(Errc::too_many_buckets);
    ++context.progress.buckets;
  }
  Bucket bucket{.id = BucketId{group_mark(assign.group) | context.progress.next_bucket++},
                .name = std::move(assign.name),
                .created_ms = context.now_ms,
                .location = std::move(assign.location)};
  store(context.state, Family::buckets, key, bucket);
  context.outcome.created = bucket;
  return AnswerValue(std::move(bucket));
}

Answer apply(Context& context, ForgetBucket&& forget) {
  const std::string key = keys::assigned_bucket(forget.name);
  TRY_LET(const auto assigned, load<Bucket>(context.state, Family::buckets, key));
  if (!assigned || assigned->id != forget.id) return AnswerValue(Unit{});
  --context.progress.buckets;
  context.state.erase(Family::buckets, key);
  context.outcome.removed = *assigned;
  return AnswerValue(Unit{});
}

}  // namespace firn::metadata
