#include "changes/trim.h"

#include <algorithm>
#include <string>
#include <utility>

#include "apply/entries.h"
#include "apply/extents.h"
#include "changes/change_log.h"
#include "firn/metadata/sites.h"
#include "replay/holes.h"
#include "replay/pieces.h"
#include "tiers/tier_references.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

/// The work of one command, so that writes get their turn. A change costs 1, and so does each slice that is released.
constexpr std::uint32_t kTrimBudget = 2000;
/// A restart cannot be split into several commands.
constexpr std::uint32_t kRestartBudget = 100 * kTrimBudget;
/// Changes cost 1 more for each of these, because they are read before they are erased.
constexpr std::size_t kBytesPerUnit = 4 << 10;

struct SlowestCursors {
  std::uint64_t reader = 0, holder = 0;
};

SlowestCursors slowest_cursors(const LogHead& head, const std::vector<Consumer>& consumers) {
  SlowestCursors slowest{head.position.sequence, head.position.sequence};
  for (const Consumer& consumer : consumers) {
    if (consumer.lost) continue;
    slowest.reader = std::min(slowest.reader, consumer.cursor.sequence);
    if (consumer.holds_bytes) slowest.holder = std::min(slowest.holder, consumer.cursor.sequence);
  }
  return slowest;
}

/// Held rows up to this sequence number are not needed. Those beyond the head come from unlogged moves.
std::uint64_t released_through(const LogHead& head, const std::vector<Consumer>& consumers) {
  return needs_earlier_bytes(head, consumers) ? slowest_cursors(head, consumers).holder : head.position.sequence + 1;
}

void mark_lost(Context& context, Consumer& consumer) {
  consumer.lost = true;
  consumer.revision = revision_of(context);
  kConsumerRows.put(context.state, consumer.bucket, consumer.name, consumer);
}

bool is_idle(const LogHead& head, const std::vector<Consumer>& consumers) {
  return head.rows == 0 && head.held_rows == 0 &&
         std::ranges::none_of(consumers, [&](const Consumer& consumer) { return has_work(consumer, head); });
}

/// Erases rows of one log from their start, until its budget is spent.
class Eraser {
 public:
  Eraser(Context& context, BucketId bucket, LogHead& head, std::uint32_t budget)
      : context_(context), bucket_(bucket), head_(head), budget_(budget) {}

  Result<> erase_held(std::uint64_t through) {
    TRY(erase(kHeldRows, head_.held_erased, through, &Eraser::release_held));
    // The next change may add rows beyond the head.
    head_.held_erased = std::min(head_.held_erased, head_.position.sequence);
    return {};
  }
  Result<> erase_changes(std::uint64_t through) {
    return erase(kChangeRows, head_.rows_erased, through, &Eraser::count_change);
  }
  std::uint32_t budget() const { return budget_; }

 private:
  /// Accounts for a row that is about to go, and returns its cost.
  using Forget = Result<std::size_t> (Eraser::*)(std::string_view key, std::string_view value);

  Result<> erase(const ScopedRows& rows, std::uint64_t& erased, std::uint64_t through, Forget forget) {
    if (erased >= through) return {};
    const auto cursor = context_.state.scan(rows.family, sequence_key(rows, bucket_, erased + 1),
                                            sequence_key(rows, bucket_, through + 1));
    for (; cursor->valid() && budget_ > 0; cursor->next()) {
      TRY_LET(const std::size_t cost, (this->*forget)(cursor->key(), cursor->value()));
      budget_ -= static_cast<std::uint32_t>(std::min<std::size_t>(cost, budget_));
      context_.state.erase(rows.family, std::string(cursor->key()));
    }
    TRY(cursor->status());
    erased = cursor->valid() ? sequence_of(cursor->key()) - 1 : through;
    return {};
  }

  Result<std::size_t> count_change(std::string_view key, std::string_view value) {
    --head_.rows;
    head_.row_bytes -= key.size() + value.size();
    return 1 + value.size() / kBytesPerUnit;
  }

  Result<std::size_t> release_held(std::string_view key, std::string_view value) {
    TRY_LET(const HeldBytes held, unseal_row<HeldBytes>(kHeldRows.family, key, value));
    const Object& object = held.object;
    TRY(release(context_, {keys::HolderKind::change, object.order}, object.slices));
    if (object.tiered) {
      TRY(update_tier_references(context_, {keys::HolderKind::change, bucket_, held.key}, &object, nullptr));
    }
    --head_.held_rows;
    head_.held_bytes -= held.local_bytes();
    return 1 + object.slices.size() + (object.tiered ? object.tiered->slices.size() : 0);
  }

  Context& context_;
  const BucketId bucket_;
  LogHead& head_;
  std::uint32_t budget_;
};

Result<TrimmedChanges> trim_changes(Context& context, const TrimChanges& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY_LET(LogHead head, load_head(context.state, command.bucket));
  TRY_LET(std::vector<Consumer> consumers, load_consumers(context.state, command.bucket));
  TrimmedChanges trimmed;
  for (Consumer& consumer : consumers) {
    const std::uint64_t limit = std::max(command.lose_below, consumer.holds_bytes ? command.lose_holders_below : 0);
    if (consumer.lost || consumer.cursor.sequence >= std::min(limit, head.position.sequence)) continue;
    mark_lost(context, consumer);
    trimmed.lost.push_back(consumer.name);
  }
  if (head.busy) {
    count_consumers(head, consumers);
    TRY(trim_log(context, command.bucket, head, consumers));
    store_head(context.state, command.bucket, head);
  }
  TRY_LET(trimmed.status, log_status(context.state, command.bucket, head, consumers));
  return trimmed;
}

}  // namespace

extern const CommandType kTrimChanges = command_type<trim_changes>(2, never_grows);

Result<ChangeLogStatus> log_status(const Reader& state, BucketId bucket, const LogHead& head,
                                   const std::vector<Consumer>& consumers) {
  const SlowestCursors slowest = slowest_cursors(head, consumers);
  TRY_LET(const auto oldest, load_change(state, bucket, slowest.reader + 1));
  return ChangeLogStatus{.bucket = bucket,
                         .rows = head.rows,
                         .row_bytes = head.row_bytes,
                         .held_bytes = head.held_bytes,
                         .slowest = slowest.reader,
                         .slowest_holder = slowest.holder,
                         .oldest_ms = oldest ? oldest->time_ms : 0,
                         .lost_consumers = head.consumers - head.readers,
                         .trimmable = (head.rows > 0 && head.rows_erased < slowest.reader) ||
                                      (head.held_rows > 0 && head.held_erased < released_through(head, consumers)) ||
                                      (head.busy && is_idle(head, consumers))};
}

Result<> trim_log(Context& context, BucketId bucket, LogHead& head, const std::vector<Consumer>& consumers) {
  const SlowestCursors slowest = slowest_cursors(head, consumers);
  Eraser eraser(context, bucket, head, kTrimBudget);
  TRY(eraser.erase_held(released_through(head, consumers)));
  TRY(eraser.erase_changes(slowest.reader));
  set_busy(context.state, bucket, head, !is_idle(head, consumers));
  return {};
}

Result<> restart_log(Context& context, BucketId bucket, const Position& position, std::uint64_t total_bytes) {
  TRY_LET(LogHead head, load_head(context.state, bucket));
  Eraser eraser(context, bucket, head, kRestartBudget);
  TRY(eraser.erase_held(head.position.sequence + 1));
  TRY(eraser.erase_changes(head.position.sequence));
  if (head.rows + head.held_rows > 0) {
    return client_error(Errc::site_conflict, "The bucket's change log has a large backlog. Delete the bucket.");
  }
  head.position = position;
  head.total_bytes = total_bytes;
  head.rows_erased = head.held_erased = position.sequence;
  head.head_ms = 0;
  TRY_LET(std::vector<Consumer> consumers, load_consumers(context.state, bucket));
  for (Consumer& consumer : consumers) {
    consumer.cursor = position;
    mark_lost(context, consumer);
  }
  count_consumers(head, consumers);
  set_busy(context.state, bucket, head, !consumers.empty());
  store_head(context.state, bucket, head);
  return {};
}

Result<> lose_local_consumers(Context& context, BucketId bucket) {
  TRY_LET(LogHead head, load_head(context.state, bucket));
  TRY_LET(std::vector<Consumer> consumers, load_consumers(context.state, bucket));
  for (Consumer& consumer : consumers) {
    if (consumer.lost || consumer.name.starts_with(kPeerConsumerPrefix)) continue;
    mark_lost(context, consumer);
    set_busy(context.state, bucket, head, true);
  }
  count_consumers(head, consumers);
  store_head(context.state, bucket, head);
  return {};
}

Result<std::uint32_t> drop_change_rows(Context& context, BucketId bucket, std::uint32_t limit) {
  if (context.progress.feature_level < 2) return 0U;
  TRY_LET(auto head, kLogHeadRows.get<LogHead>(context.state, bucket, {}));
  if (!head) return 0U;
  // The consumers are few, and all go with the first batch.
  if (head->consumers > 0) TRY(erase_all(context.state, kConsumerRows.family, kConsumerRows.key(bucket)));
  count_consumers(*head, {});
  set_busy(context.state, bucket, *head, false);
  Eraser eraser(context, bucket, *head, limit);
  TRY(eraser.erase_held(head->position.sequence + 1));
  TRY(eraser.erase_changes(head->position.sequence));
  TRY_LET(const std::uint32_t pieces, drop_pieces(context, bucket, {}, eraser.budget()));
  TRY_LET(const std::uint32_t holes, drop_holes(context.state, bucket, eraser.budget() - pieces));
  const std::uint32_t left = eraser.budget() - pieces - holes;
  if (left == 0) {
    store_head(context.state, bucket, *head);
    return limit;
  }
  kLogHeadRows.erase(context.state, bucket, {});
  return limit - left;
}

}  // namespace firn::metadata
