#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"

namespace firn::server {

struct Restored {
  Uuid cluster;
  erasure::Shape shape;
  std::size_t drives = 0;
  std::size_t formatted = 0;  ///< How many of the drives were empty.
  NodeId node;                ///< 0 for a standalone server.
};

/// The operator's options for restoring a cluster node.
struct RestoredNode {
  NodeId node;                        ///< The node's number, if its drives do not identify it.
  std::uint16_t metadata_groups = 1;  ///< Where they are more than the backup has, the others are new.
};

/// Gives drives whose metadata is gone the metadata of a backup. All drives of the machine must be named, and of a
/// cluster those of one node, which the others join when it starts.
/// firnd must not run on them. An empty directory becomes a drive of the cluster, which holds no objects' data.
///
/// Errc::invalid_argument with a message for people, and nothing changed, when a directory holds metadata, belongs to
/// another cluster than the backup or holds something else, and when the backup is damaged.
///
/// Threads: the main thread, before it has a runtime. Durability: complete and synced on return. Can be rerun after an
/// interruption.
Result<Restored> restore_metadata(const std::vector<std::filesystem::path>& drives, const std::filesystem::path& backup,
                                  RestoredNode said = {});

/// Writes a backup of a standalone server that is stopped.
Result<> back_up_stopped(const std::vector<std::filesystem::path>& drives, const std::filesystem::path& backup);

/// The cluster of the first directory that is a drive. Nothing if none is. Changes nothing.
Result<std::optional<Uuid>> cluster_of_drives(const std::vector<std::filesystem::path>& drives);

}  // namespace firn::server
