#pragma once

#include <vector>

#include "firn/metadata/node.h"

namespace firn::metadata {

/// Node::force_membership for several groups. `options` covers all groups, and its transport is unused. Forces each
/// group, reads the resulting states, and reconciles them (agree.h) in each group's first new entry. Log set 0 blocks
/// startup meanwhile. An interrupted run can safely be repeated from the beginning.
Result<std::vector<Node::RenamedBucket>> force_groups(Runtime& runtime, const Node::ClusterOptions& options);

}  // namespace firn::metadata
