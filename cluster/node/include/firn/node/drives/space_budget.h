#pragma once

#include <cstdint>
#include <filesystem>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/drive_plan.h"
#include "firn/volume/space.h"

/// Fits drives and metadata to the file systems that they are on: docs/operations/drives.md, "Disk space".
namespace firn::server {

/// A file system and the drives on it.
struct FileSystem {
  volume::FileSystemUse use;
  std::vector<std::filesystem::path> directories;
};

/// Groups the plan's drives by file system. Skips drives that are missing or do not respond. Blocks.
std::vector<FileSystem> file_systems_of(const DrivePlan& plan);

/// Errc::insufficient_storage, with the free space that is needed, if a new store could not take objects there.
Result<> check_free_space(const std::vector<FileSystem>& file_systems);

/// The segment size for a new drive in `directory`; 0 if it is on none of these file systems.
std::uint64_t segment_bytes_on(const std::vector<FileSystem>& file_systems, const std::filesystem::path& directory);

/// Lowers the sizes of the metadata log and reserve, so that all copies on a file system fit into its one reserve.
void fit_metadata(const std::vector<FileSystem>& file_systems, metadata::Node::Options& options);

}  // namespace firn::server
