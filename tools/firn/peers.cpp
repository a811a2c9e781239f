#include "peers.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>
#include <future>
#include <utility>

#include "json_fields.h"

namespace firn::cli {

using boost::json::object;

AdminClient at_peer(const AdminClient& server, const object& peer) {
  return server.at_node(number_in(peer, "node"), text_at(peer, "address"));
}

std::vector<PeerResponse> ask_peers(const AdminClient& server, const object& jobs, const std::string& path) {
  std::vector<std::future<PeerResponse>> pending;
  for (const auto& each : array_at(jobs, "peers")) {
    const object& peer = each.as_object();
    pending.push_back(
        std::async(std::launch::async, [node = number_in(peer, "node"), client = at_peer(server, peer), &path] {
          return PeerResponse{node, client, client.call("GET", path, {})};
        }));
  }
  std::vector<PeerResponse> responses;
  responses.reserve(pending.size());
  for (auto& each : pending) responses.push_back(each.get());
  return responses;
}

Result<AdminClient> node_of_job(const AdminClient& server, const std::string& path, JobUse use) {
  const auto rank = [](const object& job) {
    return std::pair(text_at(job, "state") == "running", number_in(job, "started_unix_ms"));
  };
  AdminClient found = server.pinned();
  const auto own = found.call("GET", path, {});
  if (!own || rank(*own).first || !found.is_load_balanced(path)) return found;
  const auto jobs = found.call("GET", "jobs", {});
  Result<> is_complete = jobs ? Result<>() : jobs.error();
  auto best = rank(*own);
  for (const PeerResponse& peer : ask_peers(found, jobs.value_or({}), path)) {
    if (!peer.response) is_complete = peer.response.error();
    if (!peer.response || rank(*peer.response) <= best) continue;
    best = rank(*peer.response);
    found = peer.client;
  }
  const auto [is_running, started_unix_ms] = best;
  if (is_running || use == JobUse::start) return found;
  if (!is_complete) return followed_by(is_complete.error(), "The job may be on a node that could not be asked.");
  if (started_unix_ms != 0) {
    const auto started = fmt::gmtime(static_cast<std::time_t>(started_unix_ms / 1000));
    fmt::print(stderr, "This run began at {:%F %T} UTC. A later one is lost if its node has restarted.\n", started);
  }
  return found;
}

object find_job_elsewhere(const AdminClient& server, const std::string& path, const std::string& absent) {
  const auto jobs = server.call("GET", "jobs", {});
  object found;
  if (!jobs) return found;
  for (const PeerResponse& peer : ask_peers(server, *jobs, path)) {
    const std::string state = peer.response ? text_at(*peer.response, "state") : absent;
    if (state == absent || text_at(found, "state") == "running") continue;
    found = {{"node", peer.node}, {"endpoint", peer.client.url()}, {"state", state}};
  }
  return found;
}

std::string describe_elsewhere(const object& found) {
  return fmt::format("Node {} {} one: repeat the command with --endpoint {}", number_in(found, "node"),
                     text_at(found, "state") == "running" ? "is running" : "has run", text_at(found, "endpoint"));
}

std::string describe_owner(const AdminClient& server, std::uint64_t drive) {
  const auto status = server.call("GET", "status", {});
  if (!status) return {};
  const std::uint64_t owner = number_in(find_row(*status, "drives", "drive", drive), "node");
  const object node = find_row(*status, "nodes", "node", owner);
  if (node.empty() || text_at(node, "state") == "here") return {};
  return fmt::format("Drive {} belongs to node {}: repeat the command with --endpoint {}", drive, owner,
                     server.at(text_at(node, "address")).url());
}

}  // namespace firn::cli
