#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/jobs/job.h"

// The figures of a node's load, which the other nodes request with a heartbeat. Threads: io thread 0.

namespace firn::server {

class Cluster;
class TrafficHistory;

/// This node's LoadTally: `duration_ms` and `rows`.
boost::json::object own_top();
/// This node's traffic samples that ended after `after_ms`.
boost::json::array own_traffic(const TrafficHistory& history, std::uint64_t after_ms);

/// Responds to a peer's `ask_peers`. Empty for an unknown question.
std::string answer_peer(std::string_view question, const TrafficHistory& history);

struct PeerFigures {
  std::map<NodeId, boost::json::object> answers;
  boost::json::array silent_nodes;  ///< They are down, or run an earlier release.
};
/// `question` has the member `about`: "top", "demands", or "traffic" with `after_ms`. `cluster` may be null.
boost::asio::awaitable<PeerFigures> ask_peers(Cluster* cluster, boost::json::object question);

/// Divides each limit on load among the nodes by their demand. `cluster` must outlive the job.
jobs::Job load_share_job(Cluster& cluster);

}  // namespace firn::server
