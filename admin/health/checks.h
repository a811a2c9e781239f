#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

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

  /// " on node 3" in a cluster, and empty on a single machine.
  std::string on_node() const;
};

/// Where a check runs. The list joins the findings of all nodes.
enum class Scope : std::uint8_t {
  node,     ///< On each node: the result depends on its drives, settings or network.
  cluster,  ///< On the leader only: every node would find the same.
};

/// Runs on io thread 0, and changes nothing. An error or a slow run is listed as `check_failed`.
struct Check {
  std::string_view name;
  Scope scope;
  Task<> (*run)(const Context&, Findings&);
  std::chrono::seconds period{60};  ///< Between two runs while nobody asks for the status.
  std::chrono::seconds reuse{0};    ///< A status request runs the check again unless its result is younger.
  bool reads_metadata = true;       ///< It is not started without a leader.
};

std::span<const Check> checks();

}  // namespace firn::server::health
