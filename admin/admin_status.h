#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/cluster/membership/hello.h"
#include "firn/metadata/unreadable.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

/// Whether some set takes a new extent: enough of its drives are in, and none of those is full.
bool has_room(const volume::ClusterMap& map, const std::set<DriveIndex>& full);

/// Extents on the list of missing shards.
struct Owed {
  std::uint64_t extents = 0;
  std::uint64_t bytes = 0;
  std::uint64_t waiting = 0;  ///< Of these: a shard belongs on a drive that is out.
  bool more = false;          ///< There are others, not counted.
  std::uint64_t lost = 0;     ///< Of `extents`, and not in `waiting`: more shards are missing than parity can rebuild.
  std::uint64_t repairable_bytes = 0;  ///< Size of the extents that are neither waiting nor lost.
  std::map<DriveIndex, std::uint64_t> missing_shards = {};

  void add(const volume::ClusterMap& map, const metadata::DegradedExtent& extent);
};

/// What metadata alone can tell: nothing while nobody leads it.
struct Shortfall {
  std::uint64_t objects = 0;  ///< Below full redundancy.
  Owed owed;
  metadata::UnreadableCount unreadable = {};
};

/// Of repair that is not at work. What was written before a drive went out is on no list, and waits for it all the
/// same.
std::string_view state_of_repair(const Shortfall& shortfall);

/// The `objects_unreadable` fields of the status and of a scrub result. They are null if the count failed.
void add_unreadable(boost::json::object& json, const Result<metadata::UnreadableCount>& count);

/// Whether all other nodes know what this one knows. Errc::invalid_request, with a message for people, when one runs an
/// older release or does not say which.
Result<> check_releases(const std::map<NodeId, Result<Hello>>& others);

}  // namespace firn::server
