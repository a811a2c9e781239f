#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "firn/iceberg/scan_log.h"

namespace firn::iceberg {

/// No value of a filter is known, so these shares of the rows are assumed to match.
inline constexpr double kEqualityShare = 0.05, kRangeShare = 0.3;
/// Readers skip whole row groups.
inline constexpr std::uint64_t kSortedGroupBytes = 8 << 20;
/// Sorting a table takes about as much CPU time as reading it this often.
inline constexpr double kScansPerSort = 10;

using ColumnIds = std::set<std::uint64_t>;

/// Estimates how much all of a table's scans would read under another order. Costs are in multiples of the table's
/// size. No I/O.
struct Workload {
  std::vector<ScanShape> shapes;
  double table_bytes = 0;  ///< 0 if its writers do not state it.
  double file_bytes = 1;   ///< The target size.
  double partitions = 1;
  ColumnIds partition_columns = {};  ///< The sources of its partition fields.
  ColumnIds constant_columns = {};   ///< The partition columns that have one value per partition.
  ColumnIds ordered = {};            ///< The columns that the table is ordered by.

  /// The candidate that saves most, if the saving pays for a sort and the scans plan no more bytes than today.
  std::optional<ColumnIds> best_order(const std::vector<ColumnIds>& candidates) const;

  struct Comparison {
    double ratio = 1;                           ///< The bytes that these scans plan, over those before.
    std::optional<std::uint64_t> worst_column;  ///< Its scans have lost most.
  };
  /// Compares the shapes that both have. Nothing until enough such scans have been seen.
  std::optional<Comparison> compare_with(const std::vector<ScanShape>& before) const;
};

}  // namespace firn::iceberg
