#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>
#include <utility>

#include "firn/base/ids.h"
#include "trace.h"

namespace firn::simulation {

/// Delays and drops messages between nodes. Node 0 is an outside observer, and is never partitioned.
class Network {
 public:
  Network(Random random, Trace& trace) : random_(random), trace_(trace) {}

  /// Delivers one message. False if it was lost, in which case no response arrives.
  boost::asio::awaitable<bool> carry(NodeId from, NodeId to);

  bool connected(NodeId from, NodeId to) const {
    return from == to || (!cut_.contains({from, to}) && up(from) && up(to));
  }
  /// One way.
  void cut(NodeId from, NodeId to) { cut_[{from, to}] = true; }
  void heal() {
    cut_.clear();
    loss_ = 0;
  }
  /// So many of 1,000 messages get lost.
  void lose(std::uint64_t per_mille) { loss_ = per_mille; }
  void set_up(NodeId node, bool up) { down_[node] = !up; }
  bool up(NodeId node) const {
    const auto found = down_.find(node);
    return found == down_.end() || !found->second;
  }

 private:
  Random random_;
  Trace& trace_;
  std::map<std::pair<NodeId, NodeId>, bool> cut_;
  std::map<NodeId, bool> down_;
  std::uint64_t loss_ = 0;
};

}  // namespace firn::simulation
