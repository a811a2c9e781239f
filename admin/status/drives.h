#pragma once

#include <boost/json/array.hpp>
#include <set>
#include <vector>

#include "firn/base/result.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

struct NodeServices;

/// The `drives` field: all drives of the cluster, ordered by number. On io thread 0.
Task<boost::json::array> drives_status(const NodeServices& node);

/// The drives of a `drives` field that have no space left.
std::set<DriveIndex> full_drives(const boost::json::array& drives);

/// Whether some open set has write quorum and none of its drives that are in is full.
bool has_room(const volume::ClusterMap& map, const std::set<DriveIndex>& full);

/// The `sets` field.
boost::json::array sets_status(const volume::ClusterMap& map);

boost::json::array drive_numbers(const std::vector<DriveIndex>& drives);

}  // namespace firn::server
