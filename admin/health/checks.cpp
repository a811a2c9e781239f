// The table of health checks. A new check needs a row here, and its codes in codes.h and docs/operations/health.md.
#include "health/checks.h"

#include "firn/node/cluster.h"
#include "firn/node/node.h"

namespace firn::server::health {

using CheckFunction = Task<>(const Context&, Findings&);
CheckFunction check_node, check_space, check_reconciliation;

namespace {

constexpr std::chrono::seconds kEveryPoll{0};

constexpr Check kChecks[]{
    {.name = "node", .scope = Scope::node, .run = check_node, .period = kEveryPoll, .reads_metadata = false},
    {.name = "space", .scope = Scope::node, .run = check_space, .reads_metadata = false},
    {.name = "reconciliation", .scope = Scope::cluster, .run = check_reconciliation},
};

}  // namespace

std::span<const Check> checks() { return kChecks; }

std::string Context::on_node() const {
  return node.cluster() == nullptr ? "" : " on node " + std::to_string(node.cluster()->own().value);
}

}  // namespace firn::server::health
