#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/identity/position.h"
#include "firn/metadata/client.h"
#include "firn/metadata/entries.h"
#include "records.h"

/// The directory in the entry store: a head, a log and the records (docs/internals/formats/identity.md).
namespace firn::identity {

/// Every write replaces the head by compare-and-swap. Stored by position (wire.h): append only.
struct Head {
  Position position;               ///< The last committed log row.
  std::uint64_t materialized = 0;  ///< The record entries have all log rows up to this one.
  Source source;
};

/// Stored by position (wire.h): append only.
struct LogRow {
  std::uint64_t previous_stamp = 0, stamp = 0;
  UnixMs time_ms = 0;
  std::vector<RecordChange> changes;
};

/// The directory at one position.
struct Stored {
  Head head;
  metadata::Revision revision = metadata::kAbsent;  ///< The head's.
  /// The revision of the entry that a restore leaves. While it exists, the token keys are not used.
  metadata::Revision restored = metadata::kAbsent;
  Records records = Records::initial();
};

/// Reads all records.
Task<Stored> load_directory(metadata::Client& client);
/// Reads the log since `known`, or all records if the log does not continue from there.
Task<Stored> follow_directory(metadata::Client& client, Stored known);

/// The rows after `from`, up to the committed sequence `to`. Stops early once it has `bytes_max` or more. Empty if the
/// log does not continue from that position.
Task<std::vector<LogRow>> read_log(metadata::Client& client, Position from, std::uint64_t to, std::size_t bytes_max);

struct Commit {
  std::vector<RecordChange> changes;
  Source source;
  UnixMs now = 0;
  std::vector<metadata::EntryChange> conditions = {};  ///< At most one.
};

/// Commits all changes or none, however many they are, and removes the entry of a restore.
/// Errc::revision_mismatch if `base` is not the newest state, or a condition does not hold.
Task<> commit(metadata::Client& client, Stored base, Commit transaction);

}  // namespace firn::identity
