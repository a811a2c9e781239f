#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "firn/base/clock.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {

/// The periods of time that a table's partitions cover. A time field has the transform year, month, day or hour, or
/// is the identity of a date or timestamp. No I/O.
class PartitionPeriods {
 public:
  enum class Unit : std::uint8_t { years, months, days, hours, microseconds, nanoseconds };

  /// With `column`, only the fields that have this source column count.
  explicit PartitionPeriods(const TableMetadata& table, std::optional<std::int64_t> column = std::nullopt);

  /// Whether any partition spec has a time field.
  bool any() const { return !fields_.empty(); }
  bool covers(std::int64_t spec_id) const { return fields_.contains(spec_id); }
  /// Whether any time field has periods of less than a day.
  bool has_short_periods() const;
  /// The latest end of the partition's time fields, in UTC. Nothing if it has none, or if one is null.
  std::optional<UnixMs> end_of(std::int32_t spec_id, const std::vector<PartitionValue>& partition) const;

 private:
  struct Field {
    std::size_t position = 0;
    Unit unit = Unit::days;
  };
  std::map<std::int64_t, std::vector<Field>> fields_;  // By spec id.
};

}  // namespace firn::iceberg
