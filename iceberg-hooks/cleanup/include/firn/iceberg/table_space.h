#pragma once

#include <cstdint>

#include "firn/base/result.h"

namespace firn::iceberg {

struct TableJob;

/// The sizes of the objects in a table's location and trash. Stored by position: append only.
struct TableSpace {
  std::uint64_t live_bytes = 0;      ///< Data and delete files of the current snapshot.
  std::uint64_t history_bytes = 0;   ///< All other files: those of older snapshots, uncommitted ones and orphans.
  std::uint64_t metadata_bytes = 0;  ///< Metadata files, and all else in the folder `metadata`.
  std::uint64_t noncurrent_bytes = 0;
  std::uint64_t upload_bytes = 0;
  std::uint64_t trash_bytes = 0;
  std::uint64_t unlogged_bytes = 0;  ///< Metadata files that have left the log. Included in `metadata_bytes`.
  std::uint64_t versions = 0;        ///< The number of objects, old versions and delete markers.
};

/// Lists the location and the trash. `live_bytes` is the size of the current snapshot's files in the location.
Task<TableSpace> measure_space(const TableJob& job, std::uint64_t live_bytes);

}  // namespace firn::iceberg
