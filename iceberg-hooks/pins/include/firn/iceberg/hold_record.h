#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/metadata/client.h"

/// The catalog's observations of a table's writers, from which compaction derives its holds. See
/// docs/internals/decisions/0089. Members are stored by position: append only.
namespace firn::iceberg {

/// Reads renew a hold for at most this many of its periods, so that a dashboard with a writer's key starves no table.
inline constexpr int kRenewalsMax = 4;
/// In quiet periods: how long a statement may take once it is known to be under way. Six hours cover a nightly job.
inline constexpr int kStatementPeriodsMax = 24;
/// The longest delay of an append's response. DuckDB waits 30 s for one.
inline constexpr UnixMs kYieldMaxMs = 15'000;

/// A program that has written to the table, or has begun to.
struct TableClient {
  enum class State : std::uint8_t {
    appending,  ///< It has never deleted or overwritten.
    idle,
    loaded,    ///< It has read the table since its last delete or overwrite.
    retrying,  ///< Its last attempt at one has not succeeded.
    scanning,  ///< An additional row for an application that has read row positions or file names.
  };
  std::string name;
  std::string application;  ///< The one that is scanning or retrying, if it has an id.
  State state = State::appending;
  UnixMs session_ms = 0;  ///< Its last attempt to change files, or its first read after a pause.
  UnixMs seen_ms = 0;
  std::int64_t sequence_number = 0;          ///< It may depend on the files that were committed up to this one.
  std::int64_t changed_sequence_number = 0;  ///< The sequence number of its last delete or overwrite.
  UnixMs extra_ms = 0;                       ///< Lengthens its holds, after a slow attempt.
  std::uint32_t appends = 0;                 ///< In this session. While retrying, its other commits count too.
  friend bool operator==(const TableClient&, const TableClient&) = default;
};

struct RequestedHold {
  std::string name;
  UnixMs until_ms = 0;
  friend bool operator==(const RequestedHold&, const RequestedHold&) = default;
};

/// One request of a client.
struct Sighting {
  enum class Kind : std::uint8_t {
    read,
    row_scan,      ///< A scan that selects row positions or file names.
    attempt,       ///< A delete or an overwrite that was prepared, and is not in the table.
    append,        ///< Any commit to main that is no change.
    change,        ///< A committed delete or overwrite.
    other_commit,  ///< A commit that does not move main, or an append that got 409.
  };
  Kind kind = Kind::read;
  std::string client = {}, application = {};
  UnixMs now = 0;
  std::int64_t sequence_number = 0;       ///< The table's last one.
  std::int64_t base_sequence_number = 0;  ///< The last one that a scan or an attempt has seen.
  /// For a read, the table's last commit by a writer. For an attempt, the first commit that it has missed, or `now`.
  UnixMs commit_ms = 0;
};

/// An entry in the scope of the table's metadata group, under the table's key.
struct HoldRecord {
  static constexpr std::string_view kKind = "table-holds";
  std::vector<TableClient> clients;
  std::vector<RequestedHold> requests;
  /// The table's policy, as the scheduler last saw it. The catalog reads no policy.
  UnixMs writer_pause_ms = 240'000, quiet_period_ms = 900'000;
  /// A delete or an overwrite keeps losing to other commits. Appends yield to it until this time, or until it
  /// commits or its client moves on.
  UnixMs yield_until_ms = 0;

  /// Changes nothing for most requests: those of readers, and of streams.
  void note(const Sighting& sighting);
  friend bool operator==(const HoldRecord&, const HoldRecord&) = default;
};

/// An empty record if the table has none.
Task<HoldRecord> read_hold_record(metadata::Client& client, BucketId scope, std::string table);
/// Stores the result of `edit` if it differs. Calls it again after a concurrent change.
Task<> edit_hold_record(metadata::Client& client, BucketId scope, std::string table,
                        std::function<Result<>(HoldRecord&)> edit);

}  // namespace firn::iceberg
