#pragma once

#include <optional>

#include "firn/cluster/map/map_keeper.h"
#include "firn/maintenance/fsck.h"
#include "firn/node/drives/local_drives.h"

namespace firn::server {

/// The lower half of a node, once drives and metadata are open. The parts above it work with these, and all of them
/// outlive those parts.
struct NodeServices {
  Runtime& runtime;
  const NodeOptions& options;
  RunState& state;
  NodeEvents& events;
  DriveTable& drives;
  LocalDrives& local_drives;
  metadata::Node& metadata_node;
  metadata::Client& metadata;
  volume::Client& volumes;
  MapKeeper& keeper;
  Cluster* cluster;  ///< Null on a single machine.
};

/// Counts the drives that are marked in.
std::size_t drives_in(const volume::ClusterMap& map);

/// Compares the metadata with the records on all drives, or on `only` one. On io thread 0.
Task<FsckReport> run_fsck(const NodeServices& node, std::optional<DriveIndex> only = {});

/// Errc::invalid_request while recovered metadata is being reconciled: until then the map knows neither which drive
/// numbers are free nor which drives are empty. On io thread 0.
Task<> check_reconciled(const NodeServices& node);

/// Whether this node has learned that the cluster was recovered without it. Any thread.
bool has_stale_metadata(const NodeServices& node);

}  // namespace firn::server
