#pragma once

#include <cstddef>
#include <cstdint>

#include "firn/metadata/node.h"
#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// How many drive losses a cluster node's local metadata tolerates. The other nodes provide further redundancy.
std::uint16_t node_losses(std::size_t drives);

/// The layout of a standalone server's metadata on the drives of the plan.
metadata::Node::Options machine_metadata(const DrivePlan& plan);
/// The same for a cluster node. Drives that were added later hold no metadata.
metadata::Node::Options node_metadata(const DrivePlan& plan);

}  // namespace firn::server
