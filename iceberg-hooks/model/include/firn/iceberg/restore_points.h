#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"

/// A restore point is a tag on the snapshot that was current at the end of an hour, a day or a month in UTC:
/// firn-2026-12-30T14, firn-2026-12-30 or firn-2026-12.
namespace firn::iceberg {

enum class PointPeriod : std::uint8_t { hour, day, month };
inline constexpr std::array kPointPeriods{PointPeriod::hour, PointPeriod::day, PointPeriod::month};

/// The start of the period that contains `time`, or of the one `later` periods after it.
UnixMs period_start(PointPeriod period, UnixMs time, std::int64_t later = 0);

/// The name for the period that contains `time`.
std::string restore_point_name(PointPeriod period, UnixMs time);
/// The end of the period in a restore point's name.
std::optional<UnixMs> restore_point_time(PointPeriod period, std::string_view name);

/// A tag that somebody has given an age limit of its own is an ordinary one.
bool is_restore_point(PointPeriod period, std::string_view name, const boost::json::object& ref);
/// For any period.
bool is_restore_point(std::string_view name, const boost::json::object& ref);

}  // namespace firn::iceberg
