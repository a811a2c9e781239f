#pragma once

#include <cstdint>

#include "firn/metadata/node.h"
#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// How many drive losses a cluster node's local metadata tolerates. The other nodes provide further redundancy. A
/// node with one metadata drive tolerates none until it has a second.
inline constexpr std::uint16_t kNodeLosses = metadata::kCopiesPerNode - 1;

/// The layout of a standalone server's metadata on the drives of the plan.
metadata::Node::Options machine_metadata(const DrivePlan& plan);
/// The same for a cluster node. Added drives are left out until they are promoted.
metadata::Node::Options node_metadata(const DrivePlan& plan);

}  // namespace firn::server
