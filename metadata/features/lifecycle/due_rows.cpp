#include "lifecycle/due_rows.h"

#include <string>

#include "lifecycle/due_index.h"
#include "query/checker.h"

namespace firn::metadata {
namespace {

/// Each time row names its item and lies above its queue's floor. The items are then counted, so none is left over.
class DueCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    std::uint64_t times = 0, items = 0;
    TRY(each(kDueHeadRows.family, kDueHeadRows.prefix(),
             [&](std::string_view key, std::string_view value) { return check_head(key, value); }));
    TRY(each(kDueTimeRows.family, kDueTimeRows.prefix(), [&](std::string_view key, std::string_view value) {
      ++times;
      return check_time(key, value);
    }));
    TRY(each(kDueItemRows.family, kDueItemRows.prefix(), [&](std::string_view, std::string_view) {
      ++items;
      return Result<>();
    }));
    expect(times == items, "due keys miscounted", {});
    return {};
  }

 private:
  Result<> check_head(std::string_view key, std::string_view value) {
    TRY(unseal_row<DueHead>(kDueHeadRows.family, key, value));
    TRY_LET(const BucketQueue queue, queue_of_row(key));
    TRY_LET(const bool exists, has(Family::buckets, keys::bucket_by_id(queue.bucket)));
    TRY_LET(const bool swept, has(Family::buckets, keys::deleted_bucket(queue.bucket)));
    expect(exists || swept, "a due queue without a bucket", key);
    return {};
  }

  Result<> check_time(std::string_view key, std::string_view value) {
    TRY(unseal(kDueTimeRows.family, key, value));
    TRY_LET(const BucketQueue queue, queue_of_row(key));
    TRY_LET(const DuePoint point, point_of_row(key));
    TRY_LET(const auto item, load<DueItem>(state_, kDueItemRows.family, due_item_key(queue, point.key)));
    expect(item && item->due_ms == point.time_ms, "a due time without its item", key);
    TRY_LET(const auto head, load<DueHead>(state_, kDueHeadRows.family, due_head_key(queue)));
    expect(head && head->floor <= point && head->visit_ms <= point.time_ms, "a due key before its queue's head", key);
    return {};
  }
};

}  // namespace

Result<> make_due(Context& context, BucketId bucket, std::string_view key) {
  if (context.progress.feature_level < 2) return {};
  TRY_LET(const bool has_rules, has_lifecycle_rules(context.state, bucket));
  if (!has_rules) return {};
  for (const DueQueue queue : {DueQueue::expiry, DueQueue::transition}) {
    TRY(add_due_hint(context, bucket, {.queue = queue, .key = std::string(key)}));
  }
  return {};
}

Result<std::uint32_t> drop_due_rows(Context& context, BucketId bucket, std::uint32_t limit) {
  std::uint32_t dropped = 0;
  for (const DueQueue queue : {DueQueue::expiry, DueQueue::transition, DueQueue::uploads}) {
    TRY_LET(const std::uint32_t count, drop_due_queue(context, {bucket, queue}, limit - dropped));
    dropped += count;
  }
  return dropped;
}

Result<> check_due_rows(const Reader& state, query::CheckReport& report) { return DueCheck(state, report).run(); }

}  // namespace firn::metadata
