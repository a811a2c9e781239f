#pragma once

#include "cluster.h"
#include "firn/cluster/rebalance/leaving.h"

namespace firn::simulation {

/// A simulated operator that adds, drains and retires nodes and drives, concurrently with all other activity.
class Operator {
 public:
  Operator(Cluster& cluster, Random random) : cluster_(cluster), random_(random) {}

  /// Until `ended`.
  boost::asio::awaitable<void> run(const bool& ended);
  /// Runs until all draining drives are retired and the others are equally full, or until `go_on` is false.
  boost::asio::awaitable<bool> finish(std::function<bool()> go_on);

 private:
  boost::asio::awaitable<void> act(Node& node);
  Task<> add_drive(Node& node);
  Task<> add_node(Node& node);
  Task<> drain(Node& node, bool whole_node, bool undo);
  boost::asio::awaitable<void> retire_what_is_empty(Node& node);
  std::optional<DriveIndex> some_drive(bool leaving);
  bool finished() const;

  Cluster& cluster_;
  Random random_;
};

/// Asks any node for another erasure coding every few seconds, until `ended`.
boost::asio::awaitable<void> change_codings(Cluster& cluster, Random random, const bool& ended);

}  // namespace firn::simulation
