#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "firn/admin/cluster_summary.h"
#include "firn/admin/mounted_services.h"
#include "firn/base/result.h"
#include "health/findings.h"

namespace firn::server {
class Node;
}

namespace firn::server::health {

struct Context {
  Node& node;
  MountedServices mounted;
  const ClusterSummary& summary;

  /// " on node 3" in a cluster, and empty on a single machine.
  std::string on_node() const;
};

/// A replica or a target that is further behind is a problem.
inline constexpr std::uint64_t kLagSecondsMax = 900;

/// Every node runs every check.
enum class Scope : std::uint8_t {
  node,     ///< The result depends on the node's drives, settings or network, so all nodes list it.
  cluster,  ///< Every node finds the same.
};

/// Runs on io thread 0. An error or a slow run is listed as `check_failed`.
struct Check {
  std::string_view name;
  Scope scope;
  Task<> (*run)(const Context&, Findings&);
  std::chrono::seconds period{60};  ///< Between two runs while nobody asks for the status.
  std::chrono::seconds reuse{0};    ///< For status requests. Unless it is zero, it grows with the check's duration.
  bool reads_metadata = true;       ///< It is not started without a leader.
};

std::span<const Check> checks();

}  // namespace firn::server::health
