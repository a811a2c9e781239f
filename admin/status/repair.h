#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string_view>

#include "firn/admin/status_metrics.h"
#include "firn/base/ids.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/unreadable.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

struct NodeServices;

/// The extents in the repair queue.
struct Owed {
  std::uint64_t extents = 0;
  std::uint64_t bytes = 0;
  std::uint64_t waiting = 0;           ///< Extents with a shard that belongs on a drive that is out.
  bool more = false;                   ///< There are others, not counted.
  std::uint64_t lost = 0;              ///< Extents not in `waiting` that miss more shards than parity can rebuild.
  std::uint64_t repairable_bytes = 0;  ///< Size of the extents that are neither waiting nor lost.
  std::map<DriveIndex, std::uint64_t> missing_shards = {};

  void add(const volume::ClusterMap& map, const metadata::DegradedExtent& extent);
};

/// Counts from the metadata. They need a leader.
struct Shortfall {
  std::uint64_t objects = 0;  ///< Below full redundancy.
  Owed owed;
  metadata::UnreadableCount unreadable = {};
  bool spreading = false;  ///< All drives are in, and shards are moving.
  bool is_reused = false;  ///< The objects were counted earlier.
};

/// The state of repair while it is not running. Objects written before a drive went out are not in the queue, but also
/// wait for that drive.
std::string_view state_of_repair(const Shortfall& shortfall);

/// The `objects_unreadable` fields of the status and of a scrub result. They are null if the count failed.
void add_unreadable(boost::json::object& json, const Result<metadata::UnreadableCount>& count);

/// While the repair queue is long, counting the objects takes seconds or minutes. Their numbers then come from `known`,
/// which the status watch renews at its own pace. Unless the result `is_reused`, they are still to be counted.
Shortfall reuse_counts(Owed owed, const Result<StatusMetrics::Counts>& known);

Task<Shortfall> count_shortfall(const NodeServices& node, Result<StatusMetrics::Counts> known);

/// The `repair` field of the status. The counts are null if `counted` is an error.
boost::json::object repair_status(const objects::Repair::Progress& progress, const Result<Shortfall>& counted);

/// Adds `missing_shards` to each drive of a `drives` field.
void add_missing_shards(boost::json::array& drives, const Owed& owed);

}  // namespace firn::server
