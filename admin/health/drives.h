#pragma once

#include <string>
#include <vector>

#include "firn/volume/cluster_map.h"
#include "health/checks.h"
#include "health/peer_reports.h"

namespace firn::server::health {

/// This node's drives, for its report.
std::vector<NodeReport::Drive> report_drives(const Node& node);

struct DescribedDrive {
  std::string path;         ///< Empty if it is unknown.
  std::string why;          ///< Empty if and only if it is in and has not failed.
  std::string remedy = {};  ///< Empty if the drive must be brought back or replaced.
};
/// A drive of any node.
DescribedDrive describe_drive(const Context& context, const PeerReports& peers, const volume::DriveEntry& drive);

void check_drives(const Context& context, const PeerReports& peers, Findings& findings);

}  // namespace firn::server::health
