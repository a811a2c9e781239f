#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "admin_client.h"
#include "firn/base/result.h"

// Requests to the other nodes of a cluster.

namespace firn::cli {

struct PeerResponse {
  std::uint64_t node = 0;
  AdminClient client;
  Result<boost::json::object> response;
};

/// The client for one of the `peers` of a response to `server`.
AdminClient at_peer(const AdminClient& server, const boost::json::object& peer);

/// Sends GET `path` to all `peers` of a response to GET jobs, in parallel.
std::vector<PeerResponse> ask_peers(const AdminClient& server, const boost::json::object& jobs,
                                    const std::string& path);

enum class JobUse : bool { start, follow };

/// The client for a job whose state is at GET `path`. It is pinned to the node at the endpoint. Behind a load balancer,
/// it is pinned to the node that runs the job, or else ran it last. To follow a job that is not running, all nodes must
/// respond, and standard error gets the time of that run.
Result<AdminClient> node_of_job(const AdminClient& server, const std::string& path, JobUse use);

/// Finds the other node whose response to GET `path` has a `state` other than `absent`, and prefers one that is
/// running. Returns `node`, `endpoint` and `state`, or nothing.
boost::json::object find_job_elsewhere(const AdminClient& server, const std::string& path, const std::string& absent);

/// "Node 2 is running one: repeat the command with --endpoint URL", for a result of `find_job_elsewhere`.
std::string describe_elsewhere(const boost::json::object& found);

/// "Drive 3 belongs to node 2: repeat the command with --endpoint URL". Empty unless another node has the drive.
std::string describe_owner(const AdminClient& server, std::uint64_t drive);

}  // namespace firn::cli
