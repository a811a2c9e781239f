#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "disk/drive_calls.h"
#include "firn/volume/drive.h"
#include "shard/drive_format.h"
#include "shard/index.h"
#include "shard/open_segment.h"
#include "shard/segment_table.h"

namespace firn::volume {

/// The components that startup passes to the drive.
struct DriveParts {
  Runtime& runtime;
  std::shared_ptr<DriveCalls> calls;
  std::shared_ptr<Disk> disk;  ///< Runs its blocking calls through `calls`.
  std::string directory;
  DriveIdentity identity;
  Drive::Options options;
  Index::Options index_options;
  std::shared_ptr<DiskLock> lock;
  std::shared_ptr<Index> index;
  SetEpochs epochs;
  SegmentTable segments;
  /// Unsealed ones with records; appends go on in the last, the others are sealed.
  std::vector<std::shared_ptr<OpenSegment>> open_segments;
  std::uint64_t birth = 0;  ///< The highest seen.
  DriveStats stats;
  std::uint64_t device = 0;  ///< As in DiskSpace.
};

}  // namespace firn::volume
