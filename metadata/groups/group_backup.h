#pragma once

#include <filesystem>
#include <vector>

#include "firn/metadata/node.h"
#include "rows/key_values.h"

namespace firn::metadata {

/// Whether the groups' states, captured in order from group 0, are consistent: all have the same map, and every bucket
/// has its name. A bucket creation or a map change between the captures makes it false.
Result<bool> fit_together(const std::vector<const Reader*>& groups);

/// Node::restore_cluster. Groups that the backup has not, where `options` have more, begin without buckets.
Result<> restore_groups(Runtime& runtime, Node::ClusterOptions options, const std::filesystem::path& backup,
                        const Node::MapEdit& change_map);

}  // namespace firn::metadata
