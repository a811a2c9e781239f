#pragma once

#include <map>
#include <set>
#include <vector>

#include "firn/cluster/membership/hello.h"
#include "health/findings.h"

namespace firn::server::health {

/// The latest reports of the other nodes.
class PeerReports {
 public:
  /// A node that has not responded loses its problems, and keeps the paths of its drives.
  void update(const std::map<NodeId, Result<Hello>>& heartbeats);
  /// Adds the problems that only other nodes can find. Each entry gets the earliest start that any node knows.
  void merge_into(std::vector<Problem>& problems, NodeId own) const;
  /// Null if that node has never reported the drive.
  const NodeReport::Drive* find_drive(NodeId node, DriveIndex drive) const;
  const std::set<NodeId>& stale_nodes() const { return stale_; }

 private:
  std::set<NodeId> stale_;
  std::map<NodeId, NodeReport> reports_;
};

}  // namespace firn::server::health
