#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/iceberg/table_metadata.h"
#include "live_file.h"

/// The paths of the files that compaction writes. Each call returns a new one, below the table's location.
namespace firn::iceberg::compaction {

/// Without a final slash.
std::string data_directory(const TableMetadata& table);

std::string new_rewritten_path(const TableMetadata& table);
/// The name holds the number of row groups, which manifests do not record.
std::string new_stitched_path(const TableMetadata& table, std::uint64_t row_groups);
std::string new_sorted_path(const TableMetadata& table, RunMark mark);
std::string new_deletes_path(const TableMetadata& table);
std::string new_share_result_path(const TableMetadata& table);
std::string new_manifest_path(const TableMetadata& table);
std::string new_manifest_list_path(const TableMetadata& table, std::int64_t snapshot_id);

std::string_view file_name(std::string_view path);
bool is_written_by_firn(std::string_view path);
/// 0 unless the path is from `new_stitched_path`.
std::uint32_t stitched_row_groups(std::string_view path);
RunMark run_mark(std::string_view path);

}  // namespace firn::iceberg::compaction
