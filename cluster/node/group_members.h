#pragma once

#include "firn/cluster/rebalance/leaders.h"
#include "firn/node/services.h"

namespace firn::server {

/// Manages the voters of the metadata groups that this node leads, and balances their leaders over the nodes.
///
/// Threads: io thread 0.
class GroupMembers {
 public:
  explicit GroupMembers(const NodeServices& node) : node_(node) {}

  /// Takes the next step. Every node calls it periodically; failures are logged, and the next call retries.
  boost::asio::awaitable<void> poll();

 private:
  Task<> remove_retired(metadata::Node& group);
  Task<> spread_voters(metadata::Node& group);
  Task<> spread_leaders();

  const NodeServices& node_;
  LeaderSpread leader_spread_;
};

}  // namespace firn::server
