#pragma once

#include <vector>

#include "firn/volume/cluster_map.h"
#include "health/checks.h"
#include "health/peer_reports.h"

namespace firn::server::health {

/// This node's drives, for its report.
std::vector<NodeReport::Drive> report_drives(const Node& node);

/// A drive of any node. `why` is empty if and only if it is in and has not failed. The path is empty if it is unknown.
NodeReport::Drive describe_drive(const Context& context, const PeerReports& peers, const volume::DriveEntry& drive);

void check_drives(const Context& context, const PeerReports& peers, Findings& findings);

}  // namespace firn::server::health
