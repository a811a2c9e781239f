#include "changes/change_log.h"

#include <string>
#include <utility>

#include "apply/entries.h"
#include "apply/extents.h"
#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "rows/bytes.h"
#include "tiers/tier_references.h"

namespace firn::metadata {
namespace {

constexpr std::uint32_t kLevel = 2;

Result<LogHead> head_of(const Context& context, BucketId bucket) {
  if (context.progress.feature_level < kLevel) return LogHead{};
  return load_head(context.state, bucket);
}

/// Writes the row for the sequence number that `head` has just reached.
void append_row(Context& context, BucketId bucket, LogHead& head, Change change, const Object* record) {
  if (std::exchange(head.last_command, revision_of(context)) != revision_of(context)) {
    head.command_start = head.position.sequence;
  }
  change.position.sequence = head.position.sequence;
  change.time_ms = context.now_ms;
  change.total_bytes = head.total_bytes;
  change.command = head.command_start;
  change.record_hash = record != nullptr ? hash_record(*record) : 0;
  if (record != nullptr && head.holders > 0) change.record = *record;
  change.position.hash = hash_change(head.position.hash, change);
  head.position = change.position;

  const std::string key = sequence_key(kChangeRows, bucket, head.position.sequence);
  std::string value = seal(kChangeRows.family, key, encode(change));
  ++head.rows;
  head.row_bytes += key.size() + value.size();
  context.state.put(kChangeRows.family, key, std::move(value));
  set_busy(context.state, bucket, head, true);
}

/// A version can give up bytes more than once, so its own order cannot name these references.
Result<VersionOrder> next_reference(Context& context) {
  TRY_LET(const auto last, load<std::uint64_t>(context.state, Family::buckets, kLastHeldKey));
  const std::uint64_t number = last.value_or(0) + 1;
  store(context.state, Family::buckets, kLastHeldKey, number);
  return VersionOrder{.shard_epoch = 0, .log_index = number};
}

}  // namespace

Result<bool> counts_changes(const Context& context, BucketId bucket) {
  TRY_LET(const LogHead head, head_of(context, bucket));
  return head.counts();
}

Result<std::uint64_t> reserve_sequence(Context& context, BucketId bucket) {
  if (context.progress.feature_level < kLevel) return std::uint64_t{0};
  TRY_LET(LogHead head, load_head(context.state, bucket));
  if (!std::exchange(head.numbers_versions, true)) store_head(context.state, bucket, head);
  return head.position.sequence + 1;
}

Result<> record_change(Context& context, BucketId bucket, Change change, const Object* record) {
  TRY_LET(LogHead head, head_of(context, bucket));
  if (!head.counts()) return {};
  ++head.position.sequence;
  if (change.kind == Change::Kind::put || change.kind == Change::Kind::upload_completed) {
    head.total_bytes += change.size_bytes;
  }
  if (head.readers > 0) append_row(context, bucket, head, std::move(change), record);
  store_head(context.state, bucket, head);
  return {};
}

Result<> keep_for_consumers(Context& context, BucketId bucket, std::string_view key, const Object& lost) {
  const bool is_tiered = lost.tiered && !lost.tiered->slices.empty();
  if (lost.slices.empty() && !is_tiered) return {};
  TRY_LET(LogHead head, head_of(context, bucket));
  if (head.holders == 0) return {};

  TRY_LET(const VersionOrder reference, next_reference(context));
  HeldBytes held{
      .key = std::string(key),
      .object = {.order = reference, .size_bytes = lost.size_bytes, .slices = lost.slices, .version = lost.version}};
  TRY(hold(context, {keys::HolderKind::change, reference}, lost.slices));
  if (is_tiered) {
    held.object.tiered = Tiered{.tier = lost.tiered->tier, .slices = lost.tiered->slices};
    TRY(update_tier_references(context, {keys::HolderKind::change, bucket, key}, nullptr, &held.object));
  }
  std::string row = sequence_key(kHeldRows, bucket, head.position.sequence + 1);
  append_big(row, reference.log_index);
  store(context.state, kHeldRows.family, row, held);
  ++head.held_rows;
  head.held_bytes += held.local_bytes();
  set_busy(context.state, bucket, head, true);
  store_head(context.state, bucket, head);
  return {};
}

}  // namespace firn::metadata
