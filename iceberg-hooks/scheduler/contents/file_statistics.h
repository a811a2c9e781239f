#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "firn/base/result.h"
#include "firn/iceberg/table_job.h"

namespace firn::iceberg {

/// Each order is descending.
enum class PartitionOrder : std::uint8_t { value, data_files, data_bytes };

/// Selects the partitions to list. It does not change the totals.
struct PartitionQuery {
  PartitionOrder order = PartitionOrder::value;
  std::string filter;  ///< A substring of NAME=VALUE/NAME=VALUE.
};

/// The live files of the current snapshot by size, by tier and by partition. docs/tables/contents.md has the fields.
/// Reads all manifests of the snapshot and no data file, and computes on the blocking pool.
///
/// Memory: one manifest, and at most 64 MiB of partitions. Errors: as in table_files.h.
Task<boost::json::object> file_statistics(const TableJob& job, const TableMetadata& table, const PartitionQuery& query);

}  // namespace firn::iceberg
