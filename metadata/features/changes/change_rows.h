#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "changes/change_log.h"
#include "firn/metadata/changes.h"
#include "rows/scoped.h"

/// The rows of the change log: docs/internals/formats/change-log.md. Members are stored by position (wire.h): append
/// only.
namespace firn::metadata {

inline constexpr ScopedRows kLogHeadRows{Family::buckets, 'C'};   ///< No suffix: LogHead
inline constexpr ScopedRows kConsumerRows{Family::buckets, 'K'};  ///< name: Consumer
/// No suffix, empty. Lists the logs that may need work, so that polling costs nothing for idle buckets.
inline constexpr ScopedRows kBusyLogRows{Family::buckets, 'L'};
// RocksDB compacts this family early where it finds many tombstones.
inline constexpr ScopedRows kChangeRows{Family::extents, 'L'};  ///< sequence: Change
inline constexpr ScopedRows kHeldRows{Family::extents, 'H'};    ///< sequence, number of the reference: HeldBytes
/// Family `buckets`. The number of the group's last reference of kind `change`.
inline constexpr std::string_view kLastHeldKey = "H";

/// Exists from the bucket's first version id or consumer until its deletion.
struct LogHead {
  Position position;
  std::uint64_t total_bytes = 0;
  bool numbers_versions = false;  ///< Version ids use the sequence, so it counts without consumers too.
  bool busy = false;              ///< The bucket has a row in kBusyLogRows.
  std::uint32_t consumers = 0;
  std::uint32_t readers = 0;  ///< Consumers that are not lost.
  std::uint32_t holders = 0;  ///< Readers with `holds_bytes`.
  Revision last_command = kAbsent;
  std::uint64_t command_start = 0;  ///< The sequence number of that command's first change.
  std::uint64_t rows = 0, row_bytes = 0;
  std::uint64_t held_rows = 0, held_bytes = 0;
  // No row is left at or below these sequence numbers. Scans begin after them, and so avoid the tombstones.
  std::uint64_t rows_erased = 0, held_erased = 0;
  LogMode mode = LogMode::local;
  UnixMs head_ms = 0;  ///< The time of the newest change, unless `mode` is local.

  bool counts() const { return numbers_versions || consumers > 0 || mode != LogMode::local; }
};

/// Bytes that a version gave up at the row's sequence number, or in an unlogged move just before it.
struct HeldBytes {
  std::string key;
  /// Only the version id, size and locations. Its `order` names the references: {0, a number unique in the group}.
  Object object;

  std::uint64_t local_bytes() const;
};

std::string encode(const LogHead& row);
bool decode(std::string_view payload, LogHead& row);
std::string encode(const Change& row);
bool decode(std::string_view payload, Change& row);
std::string encode(const Consumer& row);
bool decode(std::string_view payload, Consumer& row);
std::string encode(const HeldBytes& row);
bool decode(std::string_view payload, HeldBytes& row);

/// The key of a change, or the prefix of the keys of the bytes that it left behind.
std::string sequence_key(const ScopedRows& rows, BucketId bucket, std::uint64_t sequence);
std::uint64_t sequence_of(std::string_view key);

/// A default head if the bucket has none.
Result<LogHead> load_head(const Reader& state, BucketId bucket);
void store_head(KeyValues& state, BucketId bucket, const LogHead& head);
void set_busy(KeyValues& state, BucketId bucket, LogHead& head, bool busy);
Result<std::optional<Change>> load_change(const Reader& state, BucketId bucket, std::uint64_t sequence);

Result<std::vector<Consumer>> load_consumers(const Reader& state, BucketId bucket);
/// Sets the head's counts of consumers, readers and holders.
void count_consumers(LogHead& head, const std::vector<Consumer>& consumers);
bool has_work(const Consumer& consumer, const LogHead& head);
/// Whether a consumer with `holds_bytes` is behind the head or scans, and so may read records as they were before now.
bool needs_earlier_bytes(const LogHead& head, const std::vector<Consumer>& consumers);

/// Names a new reference of kind `change`. A version can give up bytes more than once, so its own order cannot.
Result<VersionOrder> next_reference(KeyValues& state);

inline bool is_tier_change(Change::Kind kind) {
  return kind >= Change::Kind::transitioned && kind <= Change::Kind::recalled;
}
inline bool adds_version(Change::Kind kind) { return kind <= Change::Kind::marker_added; }
inline bool changes_attributes(Change::Kind kind) {
  return kind >= Change::Kind::tags_changed && kind <= Change::Kind::legal_hold_changed;
}

}  // namespace firn::metadata
