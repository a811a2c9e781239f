#pragma once

#include <boost/json/object.hpp>
#include <limits>
#include <string_view>

#include "firn/base/clock.h"

/// Corrects the times that a clock which was ahead has left in a validated table document. One such time hides all
/// later snapshots from time travel and from expiry, and Java's writers refuse the table. See docs/decisions/0082.
namespace firn::iceberg {

/// Java rejects metadata whose logs run backwards by more than this.
inline constexpr UnixMs kClockSkewMaxMs = 60'000;
/// A commit that sets this table property also corrects the times of writers. It is not stored.
inline constexpr std::string_view kRepairTimesProperty = "firn.repair-future-times";
/// A key in the summary of a compaction whose time was corrected: the time that it had first.
inline constexpr std::string_view kOriginalTimeKey = "firn.original-timestamp-ms";

/// The earliest time for the next snapshot. If several have the same time, Trino's time travel takes the first.
constexpr UnixMs time_after(UnixMs time) { return time == std::numeric_limits<UnixMs>::max() ? time : time + 1; }

/// Whether the table has times in the future, and Firn chose all of them.
bool has_own_future_times(const boost::json::object& table, UnixMs now);
/// Moves all times in the future to just before `now`.
void repair_future_times(boost::json::object& table, UnixMs now);
/// Moves Firn's compactions at the end of the snapshot log to just before `time`, unless a writer's snapshot is later.
void date_compactions_before(boost::json::object& table, UnixMs time);

}  // namespace firn::iceberg
