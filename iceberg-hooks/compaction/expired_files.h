#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "firn/iceberg/row_retention.h"
#include "inventory.h"

namespace firn::iceberg::compaction {

/// The data files that a row retention removes from one view. All pointers are into that view.
struct ExpiredFiles {
  std::string column;
  /// Their partitions ended at or before this time. For a column without a zone, it is a local time.
  UnixMs cutoff_ms = 0;
  bool has_short_periods = false;  ///< As in PartitionPeriods.
  std::map<Id, Files> by_partition;
  std::map<UnixMs, Files> by_end;                ///< The same files, by the end of their partition.
  std::map<std::string, std::uint64_t> skipped;  ///< As in JobReport.
};

/// Chooses only data files. Removing a partition's delete files would bring rows back in any file that stays.
/// Fails as `check_row_retention` does.
Task<ExpiredFiles> find_expired_files(Inventory& inventory, const View& view, const RowRetention& rule, UnixMs now);

}  // namespace firn::iceberg::compaction
