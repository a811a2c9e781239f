#include "firn/iceberg/restore_points.h"

#include <algorithm>
#include <chrono>

#include "firn/base/time_formats.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kPointPrefix = "firn-";
/// A name has the beginning of such a time. This one supplies the rest.
constexpr std::string_view kFirstInstant = "1970-01-01T00:00:00Z";

std::size_t name_length(PointPeriod period) {
  constexpr auto kExamples = std::to_array<std::string_view>({"2026-12-30T14", "2026-12-30", "2026-12"});
  return kExamples.at(static_cast<std::size_t>(period)).size();
}

}  // namespace

UnixMs period_start(PointPeriod period, UnixMs time, std::int64_t later) {
  namespace chrono = std::chrono;
  const chrono::sys_time<chrono::milliseconds> given{chrono::milliseconds(time)};
  const chrono::sys_days day = chrono::floor<chrono::days>(given);
  chrono::sys_time<chrono::milliseconds> start = chrono::floor<chrono::hours>(given) + chrono::hours(later);
  if (period == PointPeriod::day) start = day + chrono::days(later);
  if (period == PointPeriod::month) {
    const chrono::year_month_day date(day);
    start = chrono::sys_days((date.year() / date.month() + chrono::months(later)) / 1);
  }
  return start.time_since_epoch().count();
}

std::string restore_point_name(PointPeriod period, UnixMs time) {
  return std::string(kPointPrefix) + rfc3339(time).substr(0, name_length(period));
}

std::optional<UnixMs> restore_point_time(PointPeriod period, std::string_view name) {
  const std::size_t length = name_length(period);
  if (!name.starts_with(kPointPrefix) || name.size() != kPointPrefix.size() + length) return std::nullopt;
  const auto start = parse_rfc3339(std::string(name.substr(kPointPrefix.size())).append(kFirstInstant.substr(length)));
  if (!start || restore_point_name(period, *start) != name) return std::nullopt;
  return period_start(period, *start, 1);
}

bool is_restore_point(PointPeriod period, std::string_view name, const boost::json::object& ref) {
  return restore_point_time(period, name) && ref.at("type") == "tag" && !ref.contains("max-ref-age-ms");
}

bool is_restore_point(std::string_view name, const boost::json::object& ref) {
  return std::ranges::any_of(kPointPeriods, [&](PointPeriod period) { return is_restore_point(period, name, ref); });
}

}  // namespace firn::iceberg
