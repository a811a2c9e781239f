#include "firn/iceberg/partition_periods.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/primitive_columns.h"

namespace firn::iceberg {
namespace {

using PeriodUnit = PartitionPeriods::Unit;
using NamedUnit = std::pair<std::string_view, PeriodUnit>;
using ColumnUnits = std::map<std::int64_t, std::optional<PeriodUnit>>;

constexpr auto kTimeTransforms = std::to_array<NamedUnit>({{"year", PeriodUnit::years},
                                                           {"month", PeriodUnit::months},
                                                           {"day", PeriodUnit::days},
                                                           {"hour", PeriodUnit::hours}});
constexpr auto kTimeTypes = std::to_array<NamedUnit>({{"date", PeriodUnit::days},
                                                      {"timestamp", PeriodUnit::microseconds},
                                                      {"timestamptz", PeriodUnit::microseconds},
                                                      {"timestamp_ns", PeriodUnit::nanoseconds},
                                                      {"timestamptz_ns", PeriodUnit::nanoseconds}});

template <std::size_t kCount>
std::optional<PeriodUnit> find_unit(const std::array<NamedUnit, kCount>& units, std::string_view name) {
  const auto found =
      std::ranges::find_if(units, [&](const NamedUnit& each) { return boost::iequals(each.first, name); });
  return found == units.end() ? std::nullopt : std::optional(found->second);
}

/// A column has no unit if its schemas disagree, because a partition value does not say which one it uses.
ColumnUnits time_columns(const TableMetadata& table) {
  ColumnUnits columns;
  for (const auto& [id, type] : primitive_columns(table)) {
    const auto unit = find_unit(kTimeTypes, type);
    std::optional<PeriodUnit>& known = columns.try_emplace(id, unit).first->second;
    if (known != unit) known.reset();
  }
  return columns;
}

std::optional<PeriodUnit> unit_of(const json::object& field, const ColumnUnits& columns) {
  const std::string_view transform = text(field, "transform");
  if (!boost::iequals(transform, "identity")) return find_unit(kTimeTransforms, transform);
  const auto column = columns.find(optional_number(field, "source-id").value_or(-1));
  return column == columns.end() ? std::nullopt : column->second;
}

UnixMs start_of_month(std::int64_t months_since_epoch) {
  const auto month = std::chrono::year(1970) / 1 + std::chrono::months(months_since_epoch);
  return std::chrono::milliseconds(std::chrono::sys_days(month / 1).time_since_epoch()).count();
}

/// Values beyond 10,000 years from the epoch are clamped, so that nothing overflows.
UnixMs period_end(PeriodUnit unit, std::int64_t value) {
  constexpr std::int64_t kYearsMax = 10'000;
  constexpr std::int64_t kHourMs = 3'600'000;
  const auto next = [value](std::int64_t per_year) {
    return std::clamp(value, -kYearsMax * per_year, kYearsMax * per_year) + 1;
  };
  if (unit == PeriodUnit::years) return start_of_month(next(1) * 12);
  if (unit == PeriodUnit::months) return start_of_month(next(12));
  if (unit == PeriodUnit::days) return next(366) * 24 * kHourMs;
  if (unit == PeriodUnit::hours) return next(std::int64_t{366} * 24) * kHourMs;
  return value / (unit == PeriodUnit::microseconds ? 1'000 : 1'000'000) + 1;
}

}  // namespace

PartitionPeriods::PartitionPeriods(const TableMetadata& table, std::optional<std::int64_t> column) {
  const ColumnUnits columns = time_columns(table);
  for (const json::value& spec : items(table.json(), "partition-specs")) {
    const json::array& fields = items(spec.as_object(), "fields");
    for (std::size_t position = 0; position < fields.size(); ++position) {
      const json::object& field = fields[position].as_object();
      if (column && optional_number(field, "source-id") != column) continue;
      const auto unit = unit_of(field, columns);
      if (unit) fields_[number(spec.as_object(), "spec-id")].push_back({position, *unit});
    }
  }
}

bool PartitionPeriods::has_short_periods() const {
  const auto is_short = [](const Field& field) {
    return field.unit != Unit::years && field.unit != Unit::months && field.unit != Unit::days;
  };
  return std::ranges::any_of(fields_, [&](const auto& spec) { return std::ranges::any_of(spec.second, is_short); });
}

std::optional<UnixMs> PartitionPeriods::end_of(std::int32_t spec_id,
                                               const std::vector<PartitionValue>& partition) const {
  const auto fields = fields_.find(spec_id);
  if (fields == fields_.end()) return std::nullopt;
  std::optional<UnixMs> latest;
  for (const Field& field : fields->second) {
    const auto* value =
        field.position < partition.size() ? std::get_if<std::int64_t>(&partition[field.position]) : nullptr;
    if (value == nullptr) return std::nullopt;
    const UnixMs end = period_end(field.unit, *value);
    latest = std::max(latest.value_or(end), end);
  }
  return latest;
}

}  // namespace firn::iceberg
