#pragma once

#include <algorithm>
#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "firn/base/time_formats.h"

/// A restore point is a tag on the last snapshot of an hour, such as firn-2026-12-30T14. The hour is in UTC.
namespace firn::iceberg {

inline constexpr UnixMs kRestorePointPeriodMs = 3'600'000;

inline std::string restore_point_name(UnixMs time) {
  return "firn-" + rfc3339(time).substr(0, std::string_view("2026-12-30T14").size());
}

/// A tag that somebody has given an age limit of its own is an ordinary one.
inline bool is_restore_point(std::string_view name, const boost::json::object& ref) {
  constexpr std::string_view kPattern = "firn-0000-00-00T00";
  const auto matches = [](char byte, char wanted) {
    return wanted == '0' ? byte >= '0' && byte <= '9' : byte == wanted;
  };
  return std::ranges::equal(name, kPattern, matches) && ref.at("type") == "tag" && !ref.contains("max-ref-age-ms");
}

}  // namespace firn::iceberg
