#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <set>
#include <shared_mutex>
#include <string>
#include <thread>
#include <vector>

#include "firn/base/wait_on.h"
#include "firn/metadata/transport.h"
#include "test_node.h"

namespace firn::metadata {

/// Carries messages between nodes of one process, with configurable loss, delay and partitions.
class TestNetwork {
 public:
  explicit TestNetwork(std::uint64_t seed);
  ~TestNetwork();

  std::unique_ptr<RaftTransport> transport(NodeId node);
  /// Nothing gets from one to the other, in both directions.
  void cut(NodeId a, NodeId b);
  void cut_off(NodeId node, std::size_t nodes);
  void heal();
  /// Drops `lost_of_thousand` of every 1,000 messages, and delays the others by up to `delay`.
  void disturb(unsigned lost_of_thousand, std::chrono::milliseconds delay);
  /// While held, snapshot requests receive no bytes.
  void hold_snapshots(bool held) { snapshots_held_ = held; }
  /// While they are held, what the node proposes to a leader gets no further.
  void hold_proposals(NodeId from, bool held);
  bool holds_proposals();
  /// Delivers the held proposals before returning.
  void release_proposals();
  /// How many messages the node has sent.
  std::uint64_t sent_by(NodeId node);
  /// Whether a message of that kind was delivered to the node. One that is sent before the node starts is lost.
  bool has_received(NodeId to, char kind);
  /// Whether the node was offered a snapshot by that one.
  bool has_offered_snapshot(NodeId from, NodeId to);

 private:
  friend class TestTransport;
  struct Place {
    std::shared_mutex use;  ///< Locked exclusively to detach the endpoint.
    RaftEndpoint* endpoint = nullptr;
  };
  struct Letter {
    NodeId from, to;
    std::string message;
  };
  using Time = std::chrono::steady_clock::time_point;
  void send(NodeId from, NodeId to, std::string message);
  void deliver(Letter letter);
  bool connected(NodeId a, NodeId b);
  Place& place(NodeId node);
  void run();

  std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::uint32_t, Place> places_;
  std::set<std::pair<std::uint32_t, std::uint32_t>> cuts_;
  std::multimap<Time, Letter> letters_;
  std::set<std::uint32_t> held_nodes_;
  std::vector<Letter> held_;
  std::set<std::pair<std::uint32_t, std::uint32_t>> offers_;
  std::map<std::uint32_t, std::uint64_t> sent_;
  std::set<std::pair<std::uint32_t, char>> received_kinds_;
  std::atomic<bool> snapshots_held_{false};
  std::mt19937_64 random_;
  unsigned lost_of_thousand_ = 0;
  std::chrono::milliseconds delay_{0};
  bool stopping_ = false;
  std::thread thread_;
};

/// Nodes with two drives each, in one process.
class TestCluster {
 public:
  explicit TestCluster(std::size_t nodes, std::uint64_t seed = 1);
  ~TestCluster();

  /// For the next start of any node. Small sizes, short times.
  Node::ClusterOptions options;
  /// Drives that the next starts do without.
  std::set<std::filesystem::path> missing_drives;

  /// Begins the cluster with the first `voters` nodes.
  void begin(std::size_t voters);
  Result<> start(std::uint32_t node);
  /// Starts the node on empty drives, and has it ask to join.
  Result<> join(std::uint32_t node);
  void stop(std::uint32_t node) { nodes_.at(node).reset(); }
  void wipe(std::uint32_t node);

  Node& node(std::uint32_t number) { return *nodes_.at(number); }
  Client& client(std::uint32_t number) { return node(number).client(); }
  std::filesystem::path drive(std::uint32_t node, std::uint16_t drive) const;
  TestNetwork& network() { return network_; }
  Runtime& runtime() { return runtime_; }

  template <class T>
  Result<T> run(Task<T> task) {
    return wait_on(runtime_.io(0), std::move(task));
  }
  /// Looks every few milliseconds; false after a minute and a half.
  bool wait_until(const std::function<bool()>& holds);
  /// A leader that reaches a majority. 0 if there is none in time.
  std::uint32_t leader();
  /// Asks until it is done: Raft forgets the wish after an election's time, which a busy machine may need.
  Result<> hand_over(NodeId from, NodeId to);
  std::size_t voters();

 private:
  Result<> open(std::uint32_t node, bool join);

  TempDirectory directory_;
  const std::size_t count_;
  TestNetwork network_;
  Runtime runtime_;
  std::vector<NodeId> voters_;
  std::map<std::uint32_t, std::unique_ptr<RaftTransport>> transports_;
  std::map<std::uint32_t, std::unique_ptr<Node>> nodes_;
};

}  // namespace firn::metadata
