#pragma once

#include <cstdint>

/// How drives divide the space of a file system: docs/operations/drives.md, "Disk space".
namespace firn::volume {

/// Free space that segments never take: it is left for the metadata and the indexes. All drives on a file system
/// leave the same bytes free, so they share one reserve.
std::uint64_t reserve_bytes_for(std::uint64_t total_bytes);

/// A file system at the time when drives are formatted on it.
struct FileSystemUse {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t drives = 1;
};

/// The segment size for those drives. It is fixed for the life of a drive.
std::uint64_t segment_bytes_for(const FileSystemUse& use);

/// The free space that those drives need to store objects and to reuse the space of deleted ones.
std::uint64_t free_bytes_needed(const FileSystemUse& use);

}  // namespace firn::volume
