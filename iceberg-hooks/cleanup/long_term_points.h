#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "firn/iceberg/restore_points.h"
#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg::cleanup {

/// The daily or the monthly restore points of a table.
struct LongTermPoints {
  std::map<std::string, std::int64_t> kept;  ///< By name, the snapshot. Some of these tags may not exist yet.
  std::vector<std::string> expired;
};

/// Keeps the points of the last `count` periods that have ended. The snapshot log supplies those that are missing. The
/// head of main needs none until it is replaced.
LongTermPoints plan_long_term_points(const TableMetadata& table, PointPeriod period, std::uint32_t count, UnixMs now);

}  // namespace firn::iceberg::cleanup
