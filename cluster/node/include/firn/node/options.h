#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <vector>

#include "firn/cluster/rebalance/absences.h"
#include "firn/cluster/rebalance/mover.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/node.h"
#include "firn/node/cluster.h"
#include "firn/volume/client.h"
#include "firn/volume/disk.h"
#include "firn/volume/drive.h"

namespace firn::server {

struct NodeOptions {
  std::vector<std::filesystem::path> drives;
  std::vector<std::filesystem::path> metadata_drives;  ///< They are also the last of `drives`.
  std::optional<erasure::Shape> erasure;
  std::uint64_t write_memory_bytes = 0;
  std::uint64_t metadata_cache_bytes = 0;
  std::uint64_t body_cache_bytes = 0;
  std::uint64_t read_memory_bytes = volume::Client::Options{}.read_bytes_max;
  std::uint64_t memtable_bytes = metadata::Node::Options{}.memtable_bytes;
  int metadata_jobs = metadata::Node::Options{}.background_jobs;
  bool opaque_etags = false;
  volume::DiskOptions disk = {};
  /// Rate limit for shards that move to this node's drives.
  std::uint64_t move_bytes_per_second = Mover::Options{}.bytes_per_second;
  /// Rate limit for the reads of this node's repair.
  std::uint64_t repair_bytes_per_second = objects::Repair::Options{}.bytes_per_second;
  std::chrono::milliseconds reclaim_grace = objects::Maintenance::Options{}.reclaim_grace;
  /// 0: scrub on request only.
  std::chrono::milliseconds scrub_period{0};
  /// How long a node may be down before its shards are rebuilt on other drives.
  std::chrono::milliseconds rebuild_after = Absences::Patience{}.node;
  /// Segment files that each drive keeps open.
  std::size_t open_segments_max = volume::Drive::Options{}.open_segments_max;
  /// Unset for a single machine.
  std::optional<ClusterOptions> cluster;
  /// As config::Config::literal_settings.
  bool literal_settings = false;
  /// True once the process was asked to stop. Ends a start that waits for other nodes.
  std::function<bool()> stopping;
};

}  // namespace firn::server
