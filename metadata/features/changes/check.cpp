// The metadata check of the change logs.
#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "changes/change_hash.h"
#include "changes/change_log.h"
#include "changes/change_rows.h"
#include "query/checker.h"
#include "replay/holes.h"
#include "replay/pieces.h"
#include "tiers/tier_rows.h"

namespace firn::metadata {
namespace {

/// Each head is compared with its bucket's rows. All rows are then counted, so that none is left without a head.
class ChangeLogCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    TRY_LET(const auto last, load<std::uint64_t>(state_, Family::buckets, kLastHeldKey));
    last_reference_ = last.value_or(0);
    TRY(each(kLogHeadRows.family, kLogHeadRows.prefix(),
             [&](std::string_view key, std::string_view value) { return check_log(key, value); }));
    TRY(expect_count(kChangeRows, changes_, "changes without a change log"));
    TRY(expect_count(kHeldRows, held_rows_, "held bytes without a change log"));
    TRY(expect_count(kConsumerRows, consumers_, "consumers without a change log"));
    TRY(expect_count(kBusyLogRows, busy_, "wrong list of busy change logs"));
    TRY(expect_count(kPieceRows, pieces_, "staged pieces without a change log"));
    TRY(expect_count(kHoleRows, holes_, "holes without a change log"));
    return count_references();
  }

 private:
  Result<> check_log(std::string_view key, std::string_view value) {
    TRY_LET(const LogHead head, unseal_row<LogHead>(kLogHeadRows.family, key, value));
    const BucketId bucket = ScopedRows::scope_of(key);
    TRY_LET(const bool exists, has(Family::buckets, keys::bucket_by_id(bucket)));
    TRY_LET(const bool deleted, has(Family::buckets, keys::deleted_bucket(bucket)));
    expect(exists || deleted, "change log belongs to no bucket", key);
    expect(exists || head.consumers == 0, "deleted bucket has consumers", key);
    TRY_LET(const bool listed, has(kBusyLogRows.family, kBusyLogRows.key(bucket)));
    expect(listed == head.busy && (listed || deleted || head.rows + head.held_rows == 0), "change log is never trimmed",
           key);
    busy_ += listed ? 1 : 0;
    TRY_LET(const std::vector<Consumer> consumers, load_consumers(state_, bucket));
    TRY(check_consumers(bucket, head, consumers));
    TRY(check_changes(bucket, head, consumers));
    TRY(check_replay_rows(bucket, head));
    return check_held_rows(bucket, head);
  }

  Result<> check_replay_rows(BucketId bucket, const LogHead& head) {
    TRY(each(kHoleRows.family, kHoleRows.key(bucket), [&](std::string_view key, std::string_view value) -> Result<> {
      ++holes_;
      TRY_LET(const KeyHoles holes, unseal_row<KeyHoles>(kHoleRows.family, key, value));
      expect(!holes.versions.empty(), "empty list of holes", key);
      return {};
    }));
    return each(kPieceRows.family, kPieceRows.key(bucket),
                [&](std::string_view key, std::string_view value) -> Result<> {
                  ++pieces_;
                  TRY_LET(const Piece piece, unseal_row<Piece>(kPieceRows.family, key, value));
                  expect(head.mode == LogMode::replica, "staged piece outside a replica", key);
                  return check_references({.order = piece.reference, .slices = piece.slices}, key);
                });
  }

  Result<> check_consumers(BucketId bucket, const LogHead& head, const std::vector<Consumer>& consumers) {
    LogHead counted;
    count_consumers(counted, consumers);
    consumers_ += counted.consumers;
    expect(counted.consumers == head.consumers && counted.readers == head.readers && counted.holders == head.holders,
           "wrong count of consumers", kLogHeadRows.key(bucket));
    for (const Consumer& consumer : consumers) {
      const std::string key = kConsumerRows.key(bucket, consumer.name);
      expect(consumer.bucket == bucket && (head.busy || !has_work(consumer, head)), "consumer is not listed", key);
      if (consumer.lost) continue;
      TRY_LET(const auto next, load_change(state_, bucket, consumer.cursor.sequence + 1));
      expect(next ? hash_change(consumer.cursor.hash, *next) == next->position.hash : consumer.cursor == head.position,
             "cursor is not a position of the change log", key);
      expect(!consumer.holds_bytes || consumer.cursor.sequence >= head.held_erased,
             "bytes were released ahead of a cursor", key);
    }
    return {};
  }

  /// Behind the slowest cursor, rows await trimming and may belong to an earlier chain.
  Result<> check_changes(BucketId bucket, const LogHead& head, const std::vector<Consumer>& consumers) {
    Position chain = head.position;
    for (const Consumer& consumer : consumers) {
      if (!consumer.lost && consumer.cursor.sequence < chain.sequence) chain = consumer.cursor;
    }
    const std::uint64_t slowest = chain.sequence;
    std::uint64_t rows = 0, bytes = 0;
    TRY(each(
        kChangeRows.family, kChangeRows.key(bucket), [&](std::string_view key, std::string_view value) -> Result<> {
          ++rows;
          bytes += key.size() + value.size();
          TRY_LET(const Change change, unseal_row<Change>(kChangeRows.family, key, value));
          const std::uint64_t sequence = sequence_of(key);
          expect(sequence == change.position.sequence && sequence > head.rows_erased, "change has a wrong number", key);
          expect(!change.record || hash_record(*change.record) == change.record_hash, "change has a wrong record", key);
          if (sequence <= slowest) return {};
          expect(change.position == Position{chain.sequence + 1, hash_change(chain.hash, change)},
                 "hash chain of the change log is broken", key);
          chain = change.position;
          return {};
        }));
    changes_ += rows;
    expect(chain == head.position && rows == head.rows && bytes == head.row_bytes, "change log does not match its head",
           kLogHeadRows.key(bucket));
    return {};
  }

  Result<> check_held_rows(BucketId bucket, const LogHead& head) {
    std::uint64_t rows = 0, bytes = 0;
    TRY(each(kHeldRows.family, kHeldRows.key(bucket), [&](std::string_view key, std::string_view value) -> Result<> {
      ++rows;
      TRY_LET(const HeldBytes held, unseal_row<HeldBytes>(kHeldRows.family, key, value));
      bytes += held.local_bytes();
      expect(sequence_of(key) > head.held_erased && sequence_of(key) <= head.position.sequence + 1 &&
                 held.object.order.log_index <= last_reference_,
             "held bytes have a wrong number", key);
      return check_references(held.object, key);
    }));
    held_rows_ += rows;
    expect(rows == head.held_rows && bytes == head.held_bytes, "wrong count of held bytes", kLogHeadRows.key(bucket));
    return {};
  }

  Result<> check_references(const Object& object, std::string_view key) {
    std::set<ExtentId> seen;
    for (const Slice& slice : object.slices) {
      if (!seen.insert(slice.extent).second) continue;
      ++references_;
      const std::string reference = keys::holder(slice.extent, keys::HolderKind::change, object.order);
      TRY_LET(const auto row, load<HolderRow>(state_, Family::extents, reference));
      expect(row && row->set == slice.set && row->extent_bytes == slice.extent_bytes,
             "missing or wrong extent reference", key);
    }
    if (!object.tiered) return {};
    for (const TierSlice& slice : object.tiered->slices) {
      const std::string reference = keys::tier_reference(slice.object, keys::HolderKind::change, object.order);
      TRY_LET(const bool found, has(kTierFamily, reference));
      expect(found, "missing tier reference", key);
    }
    return {};
  }

  /// The rows that `matches` accepts. Unlike `each`, it adds nothing to the report: they were counted before.
  template <class Matches>
  Result<std::uint64_t> count(Family family, const std::string& prefix, Matches matches) {
    std::uint64_t rows = 0;
    const auto cursor = state_.scan(family, prefix, end_of_prefix(prefix));
    for (; cursor->valid(); cursor->next()) rows += matches(cursor->key()) ? 1 : 0;
    TRY(cursor->status());
    return rows;
  }

  Result<> expect_count(const ScopedRows& rows, std::uint64_t expected, const char* what) {
    TRY_LET(const std::uint64_t found, count(rows.family, rows.prefix(), [](std::string_view) { return true; }));
    expect(found == expected, what, {});
    return {};
  }

  Result<> count_references() {
    const auto is_held = [](std::string_view key) {
      ExtentId extent;
      keys::HolderKind kind{};
      VersionOrder order;
      return keys::parse_holder(key, extent, kind, order) && kind == keys::HolderKind::change;
    };
    TRY_LET(const std::uint64_t found, count(Family::extents, keys::all_holders_prefix(), is_held));
    expect(found == references_, "extent references do not match the held bytes", {});
    return {};
  }

  std::uint64_t last_reference_ = 0;
  std::uint64_t changes_ = 0, held_rows_ = 0, consumers_ = 0, busy_ = 0, pieces_ = 0, holes_ = 0, references_ = 0;
};

}  // namespace

Result<> check_change_rows(const Reader& state, query::CheckReport& report) {
  return ChangeLogCheck(state, report).run();
}

}  // namespace firn::metadata
