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

/// The shard's place is on the way to `to` from a drive that is given up: what that one owes is not listed yet.
bool is_being_given_up(const metadata::SetRecord& set, std::uint8_t shard, DriveIndex to);

/// The shard is where reads look for it: on its drive, or on the one that it still moves from.
bool can_be_read(const metadata::MapRecord& map, const metadata::SetRecord& set, std::size_t shard);

/// The index after all that were ever given.
std::uint32_t next_drive(const metadata::MapRecord& map);
/// It was in the map once.
bool was_retired(const metadata::MapRecord& map, DriveIndex drive);

/// In the map, and not out.
bool is_in(const metadata::MapRecord& map, DriveIndex drive);
/// Whose the drive is; 0 where there are no nodes, or no such drive.
NodeId owner_of(const metadata::MapRecord& map, DriveIndex drive);
/// The map has it as the drive of another node than this one.
bool is_anothers(const metadata::MapRecord& map, DriveIndex drive, NodeId node);
std::vector<DriveIndex> drives_of_node(const metadata::MapRecord& map, NodeId node);
/// Some of its drives are not out.
bool has_drives_in(const metadata::MapRecord& map, NodeId node);
/// A cluster's map, not that of one machine by itself.
bool spans_nodes(const metadata::MapRecord& map);

/// All nodes had told where they stand: one that has not, and came later, takes no shards.
bool has_zones(const metadata::MapRecord& map);
/// Of the drives that stay.
std::set<std::string> zones_of(const metadata::MapRecord& map);
/// Empty where it is not known.
std::string zone_of(const metadata::MapRecord& map, NodeId node);

/// What is recorded of a drive's size: rounded, and as it was while the drive says nearly the same, so that neither
/// another make of the same size nor a file system that shares its space has shards move. `said` 0: nothing was said.
std::uint64_t noted_capacity(std::uint64_t recorded, std::uint64_t said);

/// For placement: one cluster's sets need not be another's.
std::uint64_t seed_of(const Uuid& cluster);

}  // namespace firn::server
