#pragma once

#include <string>

#include "health/checks.h"
#include "health/peer_reports.h"

namespace firn::server::health {

/// This node's copies of the metadata, and the drives that they are on. `subject` names the node.
void check_own_metadata(const Context& context, const std::string& subject, Findings& findings);

/// Stale nodes, and a coding that tolerates more than the metadata. Waits for nothing.
void check_cluster_metadata(const Context& context, const PeerReports& peers, Findings& findings);

}  // namespace firn::server::health
