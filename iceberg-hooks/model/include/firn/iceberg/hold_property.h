#pragma once

#include <boost/json/object.hpp>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::iceberg {

/// A table property with a time in the format of RFC 3339. No compaction commits before that time.
inline constexpr std::string_view kHoldProperty = "firn.compaction.hold-until";
inline constexpr UnixMs kHoldMaxMs = UnixMs{30} * 24 * 3'600'000;

/// If `update` has set kHoldProperty to a duration, stores the time at which it ends: SQL cannot compute the value of a
/// property. Errc::invalid_argument if the value is neither.
Result<> resolve_hold_property(boost::json::object& table, const boost::json::object& update, UnixMs now);

}  // namespace firn::iceberg
