#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/time_formats.h"

/// A restore point is a tag on the snapshot that was current at the end of an hour in UTC: firn-2026-12-30T14.
namespace firn::iceberg {

inline constexpr UnixMs kRestorePointPeriodMs = 3'600'000;

inline std::string restore_point_name(UnixMs time) {
  return "firn-" + rfc3339(time).substr(0, std::string_view("2026-12-30T14").size());
}

/// The end of the hour in a restore point's name.
inline std::optional<UnixMs> restore_point_time(std::string_view name) {
  constexpr std::string_view kPrefix = "firn-";
  if (!name.starts_with(kPrefix)) return std::nullopt;
  const auto start = parse_rfc3339(std::string(name.substr(kPrefix.size())) + ":00:00Z");
  if (!start || restore_point_name(*start) != name) return std::nullopt;
  return *start + kRestorePointPeriodMs;
}

/// A tag that somebody has given an age limit of its own is an ordinary one.
inline bool is_restore_point(std::string_view name, const boost::json::object& ref) {
  return restore_point_time(name) && ref.at("type") == "tag" && !ref.contains("max-ref-age-ms");
}

}  // namespace firn::iceberg
