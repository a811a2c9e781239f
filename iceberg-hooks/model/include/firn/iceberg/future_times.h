#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <limits>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/table_metadata.h"

/// Keeps the times in a validated table document in order when clocks differ. One time in the future hides all later
/// snapshots from time travel and from expiry, and Java's writers refuse the table. See docs/decisions/0082.
namespace firn::iceberg {

/// Java rejects metadata whose logs run backwards by more than this.
inline constexpr UnixMs kClockSkewMaxMs = 60'000;
/// A commit that sets this table property to "true", or to the time of the clock's correction, calls
/// `repair_future_times`. It is not stored.
inline constexpr std::string_view kRepairTimesProperty = "firn.repair-future-times";
/// In the summary of a system table's snapshot that is dated after a head in the future, and not by the clock.
inline constexpr std::string_view kDoubtfulTimeKey = "firn.doubtful-time";

constexpr bool is_future(UnixMs time, UnixMs now) { return time > now + kClockSkewMaxMs; }

/// The earliest time for the next snapshot. If several have the same time, Trino's time travel takes the first.
constexpr UnixMs time_after(UnixMs time) { return time == std::numeric_limits<UnixMs>::max() ? time : time + 1; }

/// Whether Firn dated the snapshot: a compaction, or a commit to a system table.
bool is_by_firn(const boost::json::object& snapshot);
/// `now`, or the time of the table's last commit if that is later. Leaves room to add periods.
UnixMs table_time(const boost::json::object& table, UnixMs now);
/// The latest time of the table's commits and snapshots.
UnixMs latest_time(const TableMetadata& table);
/// The same for a document that contains its history.
UnixMs latest_time(const boost::json::object& table);
/// The time for a snapshot that Firn adds to main: `now`, or just after the head if that is later.
UnixMs next_snapshot_time(const TableMetadata& table, UnixMs now);
/// The snapshot's time. For one that was moved back, the time that it had first.
UnixMs original_time(const boost::json::object& snapshot);

/// If a new snapshot is not later than the compactions that it builds on, moves them to just before it. A compaction
/// changes no row, so any time between those of its neighbours gives the same results.
/// Returns whether it has moved any.
bool move_compactions_before(boost::json::object& table, const boost::json::object& snapshot);
/// Call it before `snapshot` is logged. Empties the log if the snapshot or a logged one has a doubtful time, so that
/// time travel to that period fails instead of giving the wrong rows. `unedited` precedes the history in `table`.
void forget_doubtful_log(boost::json::object& table, SnapshotHistory& unedited, const boost::json::object& snapshot);
/// The updates of a commit that does nothing but `repair_future_times`.
boost::json::array repair_updates();
/// Moves each time in the future to just before `corrected` or the next correct time, and dates each snapshot after its
/// parent. The caller must know that `now` is right, and that the clock has been right since `corrected`.
Result<> repair_future_times(boost::json::object& table, UnixMs now, UnixMs corrected);

}  // namespace firn::iceberg
