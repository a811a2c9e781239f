#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <limits>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/iceberg/table_metadata.h"

/// Keeps the times in a validated table document in order when clocks differ. One time in the future hides all later
/// snapshots from time travel and from expiry, and Java's writers refuse the table. See docs/internals/decisions/0082.
namespace firn::iceberg {

/// Java rejects metadata whose logs run backwards by more than this.
inline constexpr UnixMs kClockSkewMaxMs = 60'000;
/// A commit that sets this table property to "true", or to the time of the clock's correction, calls
/// `repair_future_times`. It is not stored.
inline constexpr std::string_view kRepairTimesProperty = "firn.repair-future-times";
/// In the summary of a system table's snapshot that is dated after a head in the future, and not by the clock.
inline constexpr std::string_view kDoubtfulTimeKey = "firn.doubtful-time";
/// In the summary of a compaction: the time of its commit.
inline constexpr std::string_view kOriginalTimeKey = "firn.original-timestamp-ms";

constexpr bool is_future(UnixMs time, UnixMs now) { return time > now + kClockSkewMaxMs; }

/// The earliest time for the next snapshot. If several have the same time, Trino's time travel takes the first.
constexpr UnixMs time_after(UnixMs time) { return time == std::numeric_limits<UnixMs>::max() ? time : time + 1; }

/// Whether Firn dated the snapshot: a compaction, or a commit to a system table.
bool is_by_firn(const boost::json::object& snapshot);
/// `now`, or the time of the table's last commit if that is later. Leaves room to add periods.
UnixMs table_time(const boost::json::object& table, UnixMs now);
/// The latest time of the table's commits and snapshots.
UnixMs latest_time(const boost::json::object& table, const SnapshotHistory& history);
inline UnixMs latest_time(const TableMetadata& table) { return latest_time(table.json(), table.history()); }
/// The time for a compaction of main's head. It depends on no clock: a compaction changes no row, so it can be dated as
/// soon as its parent and its schema were current.
UnixMs compaction_time(const TableMetadata& table, bool is_built_in);
/// The time for a system table's next snapshot: `now`, or just after the head if that is later.
UnixMs next_snapshot_time(const TableMetadata& table, UnixMs now);
/// When the snapshot was committed. Its age counts from then.
UnixMs original_time(const boost::json::object& snapshot);

/// Call it before `snapshot` is logged. Empties the log if the snapshot or a logged one has a doubtful time, so that
/// time travel to that period fails instead of giving the wrong rows. `unedited` precedes the history in `table`.
void forget_doubtful_log(boost::json::object& table, SnapshotHistory& unedited, const boost::json::object& snapshot);
/// The updates of a commit that does nothing but `repair_future_times`.
boost::json::array repair_updates();
/// Moves each time in the future to just before `corrected`. If the snapshot log has such a time, the log starts again
/// there, so that time travel to an earlier time fails. The caller must know that the clock has been right since then.
void repair_future_times(boost::json::object& table, UnixMs now, UnixMs corrected);

}  // namespace firn::iceberg
