#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/metrics.h"
#include "firn/base/result.h"
#include "firn/metadata/changes.h"

/// The stored state of a bucket's journal table: docs/internals/formats/system-tables.md. Members are stored by
/// position (wire.h): append only.
namespace firn::gateway {

/// The kind of the bucket's entry, and the name of its consumer of the change log.
inline constexpr std::string_view kJournalKind = "journal";
/// The kind of a group's entry that keeps the JournalConfiguration of a deleted bucket, to report its gap.
inline constexpr std::string_view kJournalGapKind = "journal-gap";
/// As on AWS, the journal of the bucket "raw" is "aws-s3/b_raw.journal".
inline constexpr std::string_view kJournalWarehouse = "aws-s3", kJournalTable = "journal";
inline constexpr std::string_view kJournalTables = "b_*/journal";
std::string journal_namespace(std::string_view bucket);

struct JournalConfiguration {
  std::string bucket;
  std::uint32_t retention_days = 0;  ///< 0: rows stay.
  metadata::Encryption encryption = {};
  /// Set once the configuration is deleted: the last change that the table still receives.
  std::optional<std::uint64_t> last_sequence = {};
  std::uint64_t missed_changes = 0;  ///< Trimmed from the log before they were written.
  UnixMs missed_ms = 0;
  BucketId bucket_id = {};  ///< A resync replaces the bucket, and copies this entry.
};

/// `Consumer::state`.
struct JournalProgress {
  bool has_table = false;
  std::string failure = {};     ///< Empty unless the last attempts failed.
  std::uint64_t committed = 0;  ///< The sequence number in the mark of the last commit.
  friend bool operator==(const JournalProgress&, const JournalProgress&) = default;
};

struct Journal {
  JournalConfiguration configuration;
  metadata::Revision revision = metadata::kAbsent;
  JournalProgress progress = {};
  std::optional<metadata::ConsumerStatus> consumer = {};

  bool is_configured() const { return revision != metadata::kAbsent && !configuration.last_sequence; }
  /// Whether the bucket must stay for changes that the table lacks. Deleting a failed journal gives them up.
  bool awaits_changes() const;
  /// Stores `configuration`, if the entry has not changed since it was read.
  metadata::EntryChange update() const;
};

Counter& missed_journal_changes();

/// Reports that a bucket ends without its last `missed` changes. May be repeated.
Task<> report_missed_end(metadata::Client& metadata, JournalConfiguration journal, std::uint64_t missed);

/// `revision` is kAbsent if the bucket has no journal. Errc::no_such_bucket.
Task<Journal> read_journal(metadata::Client& metadata, BucketId bucket);

}  // namespace firn::gateway
