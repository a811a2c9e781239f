#include "changes/change_log.h"

#include <string>
#include <utility>
#include <vector>

#include "apply/entries.h"
#include "apply/extents.h"
#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "firn/metadata/site_settings.h"
#include "replay/holes.h"
#include "replay/pieces.h"
#include "rows/bytes.h"
#include "sites/bindings.h"
#include "tiers/tier_references.h"

namespace firn::metadata {
namespace {

constexpr std::uint32_t kLevel = 2;

Result<LogHead> head_of(const Context& context, BucketId bucket) {
  if (context.progress.feature_level < kLevel) return LogHead{};
  return load_head(context.state, bucket);
}

/// Hashes the change whose sequence number `head` has just reached.
void stamp(const Context& context, LogHead& head, Change& change, const Object* record) {
  if (std::exchange(head.last_command, revision_of(context)) != revision_of(context)) {
    head.command_start = head.position.sequence;
  }
  change.position.sequence = head.position.sequence;
  change.time_ms = context.now_ms;
  change.total_bytes = head.total_bytes;
  change.command = head.command_start;
  change.record_hash = record != nullptr ? hash_record(*record) : 0;
  change.position.hash = hash_change(head.position.hash, change);
  head.position = change.position;
}

void store_row(Context& context, BucketId bucket, LogHead& head, const Change& change) {
  const std::string key = sequence_key(kChangeRows, bucket, change.position.sequence);
  std::string value = seal(kChangeRows.family, key, encode(change));
  ++head.rows;
  head.row_bytes += key.size() + value.size();
  context.state.put(kChangeRows.family, key, std::move(value));
  set_busy(context.state, bucket, head, true);
}

/// Whether each site makes such changes for itself.
bool is_local(const Change& change) {
  if (is_tier_change(change.kind)) return true;
  const bool is_entry = change.kind == Change::Kind::entry_put || change.kind == Change::Kind::entry_removed;
  return is_entry && change.entry_kind != kWriterKind && !is_replicated_kind(change.entry_kind);
}

}  // namespace

Result<LogState> load_log_state(const Context& context, BucketId bucket) {
  TRY_LET(const LogHead head, head_of(context, bucket));
  return LogState{.counts = head.counts(), .numbers_versions = head.numbers_versions, .mode = head.mode};
}

Result<> expect_writable(const Context& context, BucketId bucket) {
  TRY_LET(const LogHead head, head_of(context, bucket));
  return head.mode >= LogMode::replica ? replica_error(context.state, bucket) : Result<>();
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
  if (head.mode >= LogMode::replica) return is_local(change) ? Result<>() : replica_error(context.state, bucket);
  ++head.position.sequence;
  if (change.kind == Change::Kind::put || change.kind == Change::Kind::upload_completed) {
    head.total_bytes += change.size_bytes;
  }
  if (head.mode == LogMode::writer) head.head_ms = context.now_ms;
  if (head.mode == LogMode::writer || head.readers > 0) stamp(context, head, change, record);
  if (record != nullptr && head.holders > 0) change.record = *record;
  if (head.readers > 0) store_row(context, bucket, head, change);
  store_head(context.state, bucket, head);
  return {};
}

Result<> append_replayed(Context& context, BucketId bucket, Change change) {
  TRY_LET(LogHead head, load_head(context.state, bucket));
  head.position = change.position;
  head.total_bytes = change.total_bytes;
  head.head_ms = change.time_ms;
  change.replayed = true;
  if (head.holders == 0) change.record.reset();
  if (head.readers > 0) store_row(context, bucket, head, change);
  store_head(context.state, bucket, head);
  return {};
}

Result<> keep_for_consumers(Context& context, BucketId bucket, std::string_view key, const Object& lost) {
  const bool is_tiered = lost.tiered && !lost.tiered->slices.empty();
  if (lost.slices.empty() && !is_tiered) return {};
  TRY_LET(LogHead head, head_of(context, bucket));
  if (head.holders == 0 || head.mode == LogMode::silent) return {};

  TRY_LET(const VersionOrder reference, next_reference(context.state));
  HeldBytes held{
      .key = std::string(key),
      .object = {
          .order = reference, .size_bytes = lost.stored_bytes(), .slices = lost.slices, .version = lost.version}};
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

Result<> keep_moved_for_consumers(Context& context, BucketId bucket, std::string_view key, const Object& lost) {
  TRY_LET(const LogHead head, head_of(context, bucket));
  if (head.mode == LogMode::replica) {
    TRY_LET(const std::vector<Consumer> consumers, load_consumers(context.state, bucket));
    if (!needs_earlier_bytes(head, consumers)) return {};
  }
  return keep_for_consumers(context, bucket, key, lost);
}

Result<> set_log_mode(Context& context, BucketId bucket, LogMode mode) {
  TRY_LET(LogHead head, load_head(context.state, bucket));
  if (head.mode == mode) return {};
  if (std::exchange(head.mode, mode) == LogMode::replica) TRY(drop_pieces(context, bucket, {}, UINT32_MAX));
  if (mode == LogMode::local) TRY(drop_holes(context.state, bucket, UINT32_MAX));
  store_head(context.state, bucket, head);
  return {};
}

}  // namespace firn::metadata
