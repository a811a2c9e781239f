#include "lifecycle/due_index.h"

#include <algorithm>
#include <utility>

#include "apply/entries.h"
#include "firn/metadata/wire.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

std::string queue_key(const ScopedRows& rows, BucketQueue queue) {
  return rows.key(queue.bucket) + static_cast<char>(queue.queue);
}

Result<std::optional<DueHead>> load_due_head(const Context& context, BucketQueue queue) {
  return load<DueHead>(context.state, kDueHeadRows.family, due_head_key(queue));
}

Result<> lower_head(Context& context, BucketQueue queue, DuePoint point) {
  TRY_LET(const auto stored, load_due_head(context, queue));
  // A new queue is visited at once, which sets its horizon.
  DueHead head = stored.value_or(DueHead{.floor = {context.command_ms}, .visit_ms = context.command_ms});
  if (stored && head.floor <= point && head.visit_ms <= point.time_ms) return {};
  head.visit_ms = std::min(head.visit_ms, point.time_ms);
  head.floor = std::min(head.floor, point);
  store(context.state, kDueHeadRows.family, due_head_key(queue), head);
  return {};
}

/// Replaces the item of `key`, whose time was `before_ms`. kNeverDue stands for no item.
Result<> store_item(Context& context, BucketQueue queue, const std::string& key, UnixMs before_ms, DueItem item) {
  item.revision = revision_of(context);
  if (item.due_ms == kNeverDue) {
    context.state.erase(kDueItemRows.family, due_item_key(queue, key));
  } else {
    store(context.state, kDueItemRows.family, due_item_key(queue, key), item);
  }
  if (item.due_ms == before_ms) return {};
  if (before_ms != kNeverDue) context.state.erase(kDueTimeRows.family, due_time_key(queue, {before_ms, key}));
  if (item.due_ms == kNeverDue) return {};
  DuePoint point{item.due_ms, key};
  put_row(context.state, kDueTimeRows.family, due_time_key(queue, point), {});
  return lower_head(context, queue, std::move(point));
}

/// Overdue keys join the end of the due part of the queue. So the floor does not return to tombstones, and a key that
/// is due again and again takes turns with the others.
UnixMs not_before_now(const Context& context, UnixMs time_ms) {
  return std::max({time_ms, context.command_ms, UnixMs{0}});
}

}  // namespace

std::string encode(const DueHead& row) { return wire::encode(row); }
bool decode(std::string_view payload, DueHead& row) { return wire::decode(payload, row); }
std::string encode(const DueItem& row) { return wire::encode(row); }
bool decode(std::string_view payload, DueItem& row) { return wire::decode(payload, row); }

std::string due_head_key(BucketQueue queue) { return queue_key(kDueHeadRows, queue); }

std::string due_time_key(BucketQueue queue, const DuePoint& point) {
  std::string row = queue_key(kDueTimeRows, queue);
  append_big(row, static_cast<std::uint64_t>(point.time_ms));
  return row.append(point.key);
}

std::string due_item_key(BucketQueue queue, std::string_view key) { return queue_key(kDueItemRows, queue).append(key); }

Result<BucketQueue> queue_of_row(std::string_view row) {
  ByteReader in(ScopedRows::suffix_of(row));
  const auto queue = static_cast<DueQueue>(in.big<std::uint8_t>());
  if (!in.ok() || queue > DueQueue::uploads) return corrupt_row(kDueTimeRows.family, row, "key");
  return BucketQueue{ScopedRows::scope_of(row), queue};
}

Result<DuePoint> point_of_row(std::string_view time_row) {
  ByteReader in(ScopedRows::suffix_of(time_row));
  in.take(sizeof(DueQueue));
  const auto time_ms = static_cast<UnixMs>(in.big<std::uint64_t>());
  if (!in.ok()) return corrupt_row(kDueTimeRows.family, time_row, "key");
  return DuePoint{time_ms, std::string(in.rest())};
}

Result<bool> has_lifecycle_rules(const Reader& state, BucketId bucket) {
  std::string ignored;
  return state.get(kEntryRows.family, kEntryRows.key(bucket, entry_suffix(kLifecycleKind, {})), ignored);
}

Result<> check_rules_revision(const Context& context, BucketId bucket, Revision rules) {
  TRY(expect_bucket(context, bucket));
  return check_fence(context, EntryFence{.scope = bucket, .kind = std::string(kLifecycleKind), .revision = rules});
}

Result<> add_due_hint(Context& context, BucketId bucket, const DueHint& hint) {
  const BucketQueue queue{bucket, hint.queue};
  TRY_LET(const auto stored, load<DueItem>(context.state, kDueItemRows.family, due_item_key(queue, hint.key)));
  if (hint.due_ms == kNeverDue || (!stored && hint.only_existing)) return {};
  DueItem item = stored.value_or(DueItem{.due_ms = kNeverDue});
  const UnixMs before_ms = item.due_ms;
  item.hinted_ms = std::min(item.hinted_ms, hint.due_ms);
  item.due_ms = std::min(item.due_ms, not_before_now(context, std::max(hint.due_ms, item.quiet_until_ms)));
  return store_item(context, queue, hint.key, before_ms, item);
}

Result<> update_due_item(Context& context, BucketQueue queue, const DueUpdate& update) {
  TRY_LET(const auto stored, load<DueItem>(context.state, kDueItemRows.family, due_item_key(queue, update.key)));
  if (!stored) return {};
  DueItem item = *stored;
  if (item.revision != update.revision) {
    item.hinted_ms = std::min(item.hinted_ms, item.due_ms);
  } else if (!item.progress) {
    // The evaluation began at the key's first page, after all hints so far.
    item.hinted_ms = kNeverDue;
  }
  item.progress = update.progress;
  item.due_ms = update.next_ms;
  if (!update.progress) {
    item.quiet_until_ms = update.quiet_until_ms;
    item.due_ms = std::min(item.due_ms, std::max(item.hinted_ms, item.quiet_until_ms));
    item.hinted_ms = kNeverDue;
  }
  item.due_ms = not_before_now(context, item.due_ms);
  return store_item(context, queue, update.key, stored->due_ms, item);
}

Result<> advance_due_head(Context& context, BucketQueue queue, UnixMs horizon_ms) {
  TRY_LET(auto head, load_due_head(context, queue));
  if (!head) return {};
  const DuePoint horizon{horizon_ms};
  if (head->floor < horizon) {
    const auto cursor =
        context.state.scan(kDueTimeRows.family, due_time_key(queue, head->floor), due_time_key(queue, horizon));
    TRY(cursor->status());
    TRY_LET(head->floor, cursor->valid() ? point_of_row(cursor->key()) : horizon);
  }
  head->visit_ms = std::min(head->floor.time_ms, horizon_ms);
  head->updated_ms = context.command_ms;
  store(context.state, kDueHeadRows.family, due_head_key(queue), *head);
  return {};
}

Result<std::uint32_t> drop_due_queue(Context& context, BucketQueue queue, std::uint32_t limit) {
  TRY_LET(auto head, load_due_head(context, queue));
  if (!head) return 0U;
  std::uint32_t dropped = 0;
  const auto cursor = context.state.scan(kDueTimeRows.family, due_time_key(queue, head->floor),
                                         end_of_prefix(queue_key(kDueTimeRows, queue)));
  for (; cursor->valid() && dropped < limit; cursor->next(), ++dropped) {
    TRY_LET(head->floor, point_of_row(cursor->key()));
    context.state.erase(kDueItemRows.family, due_item_key(queue, head->floor.key));
    context.state.erase(kDueTimeRows.family, due_time_key(queue, head->floor));
  }
  TRY(cursor->status());
  if (dropped < limit) {
    context.state.erase(kDueHeadRows.family, due_head_key(queue));
    return dropped + 1;
  }
  head->visit_ms = 0;
  store(context.state, kDueHeadRows.family, due_head_key(queue), *head);
  return dropped;
}

}  // namespace firn::metadata
