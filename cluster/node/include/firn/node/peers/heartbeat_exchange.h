#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/cluster/membership/clocks.h"
#include "firn/cluster/membership/hello.h"
#include "firn/cluster/membership/release_gate.h"
#include "firn/cluster/membership/roster.h"
#include "firn/node/peers/cluster_options.h"
#include "firn/node/root_credential.h"

namespace firn::metadata {
class PeerTransport;
}

namespace firn::server {

/// Requests heartbeats, responds with this node's, and remembers what the peers' say about their releases, keys and
/// clocks.
///
/// Threads: coroutines on io thread 0; the rest from any.
class HeartbeatExchange {
 public:
  /// The arguments must outlive it.
  HeartbeatExchange(Runtime& runtime, const ClusterOptions& options, const Roster& roster, ClosedDrives& closed_drives);

  /// Call it before the first request.
  void connect(metadata::PeerTransport& transport) { transport_ = &transport; }
  /// Collects a heartbeat from every other node.
  boost::asio::awaitable<std::map<NodeId, Result<Hello>>> ask_all(bool with_reports = false, std::string question = {});
  /// Handles a request of a peer that has a number.
  Result<std::string> respond(NodeId from, std::string_view request);
  /// This node's heartbeat response to `asker`.
  Hello hello(NodeId asker) const;

  /// The fields that are the same in every heartbeat.
  Hello facts() const;
  void update(const std::function<void(Hello&)>& change);
  /// `complete` fills in the storage layer's fields for each heartbeat: drives, leases, and the node's state.
  void on_hello(std::function<void(Hello&)> complete);
  /// Replaces the report that this node sends to peers on request.
  void set_report(NodeReport report);
  /// `answer` runs on io thread 0, for each request that has a Hello::question. Call this on that thread.
  void on_question(std::function<std::string(std::string_view)> answer) { answer_ = std::move(answer); }

  /// Until there is a map, these counts tell each peer which drives are its own. There is one for each listed node.
  void set_drive_counts(std::vector<std::uint16_t> counts);
  /// Returns false unless `map` is newer than the last one.
  bool set_map(const metadata::MapRecord& map);
  std::optional<metadata::MapRecord> map() const;
  /// Records the map version that a leader has returned. A starting node replays older maps, so it tells a peer which
  /// drives are its own only once it has applied this version.
  void confirm_map(std::uint64_t version);

  /// The heartbeats of nodes that have asked to join and are not in the map yet.
  std::vector<Hello> newcomers() const;
  /// The members that have not reported this node's cluster key as theirs.
  std::vector<NodeId> nodes_with_other_key() const;
  const ClockComparison& clocks() const { return clocks_; }
  ReleaseGate& releases() { return releases_; }

 private:
  /// Compares the peer's release, keys and clock with this node's.
  Result<> compare(const Hello& peer);
  Task<Hello> ask(NodeId node, bool with_report, std::string question);

  Runtime& runtime_;
  const NodeId own_;
  const Roster& roster_;
  ClosedDrives& closed_drives_;
  metadata::PeerTransport* transport_ = nullptr;
  RootComparison roots_;
  ClockComparison clocks_;
  ReleaseGate releases_;
  std::function<std::string(std::string_view)> answer_;
  mutable std::mutex mutex_;
  Hello facts_;                    // Guarded by mutex_, as are all that follow.
  std::map<NodeId, Hello> asked_;  ///< Heartbeats from nodes that are not in the map.
  std::vector<std::uint16_t> drive_counts_;
  std::optional<metadata::MapRecord> map_;
  std::optional<std::uint64_t> confirmed_version_;
  std::function<void(Hello&)> complete_;
  std::set<NodeId> with_same_key_;
  std::optional<NodeReport> report_;
};

}  // namespace firn::server
