#pragma once

#include <filesystem>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/node.h"

namespace firn::server {

/// Runs metadata::Node::force_membership for the node with exactly these drives. Errors have a message for the
/// operator.
///
/// Threads: from the main thread, with no runtime of its own yet.
Result<metadata::Node::ForcedMembership> force_membership(const std::vector<std::filesystem::path>& drives, bool force);

}  // namespace firn::server
