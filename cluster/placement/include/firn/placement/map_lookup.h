#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "firn/metadata/model.h"

namespace firn::server {

/// How a node is named as a failure domain.
std::string domain_of(NodeId node);
/// The node of a domain; 0 where each drive is its own (one machine).
NodeId node_of(const std::string& domain);

/// Null when the map has none.
const metadata::DriveRecord* find_drive(const metadata::MapRecord& map, DriveIndex drive);
const metadata::SetRecord* find_set(const metadata::MapRecord& map, SetId set);

/// Whether the slot is being reassigned from a lost drive to `to`, and its shards are not yet queued for repair.
bool is_being_given_up(const metadata::SetRecord& set, std::uint8_t shard, DriveIndex to);

/// Whether the shard is readable on its drive, or on the source of a move in progress.
bool can_be_read(const metadata::MapRecord& map, const metadata::SetRecord& set, std::size_t shard);

/// The lowest index above all that were ever issued.
std::uint32_t next_drive(const metadata::MapRecord& map);
/// Whether the drive used to be in the map.
bool was_retired(const metadata::MapRecord& map, DriveIndex drive);

/// In the map, and not out.
bool is_in(const metadata::MapRecord& map, DriveIndex drive);
/// The drive's node. 0 on a standalone server, or for an unknown drive.
NodeId owner_of(const metadata::MapRecord& map, DriveIndex drive);
/// Whether the map assigns the drive to a different node.
bool is_anothers(const metadata::MapRecord& map, DriveIndex drive, NodeId node);
std::vector<DriveIndex> drives_of_node(const metadata::MapRecord& map, NodeId node);
/// Some of its drives are not out.
bool has_drives_in(const metadata::MapRecord& map, NodeId node);
/// Whether the map belongs to a cluster rather than a standalone server.
bool spans_nodes(const metadata::MapRecord& map);

/// Whether zones are in use: all nodes had reported one. A node that joins later without a zone gets no shards.
bool has_zones(const metadata::MapRecord& map);
/// The zones of the drives that are not draining.
std::set<std::string> zones_of(const metadata::MapRecord& map);
/// Empty where it is not known.
std::string zone_of(const metadata::MapRecord& map, NodeId node);

/// The drive size to record. It is rounded, and unchanged while the reported size `said` stays close, so that shards do
/// not move for another drive model or a file system with shared space. `said` is 0 if no size was reported.
std::uint64_t noted_capacity(std::uint64_t recorded, std::uint64_t said);

/// The placement seed, which differs between clusters.
std::uint64_t seed_of(const Uuid& cluster);

}  // namespace firn::server
