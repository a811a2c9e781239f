#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apply/applier.h"
#include "map_state.h"
#include "network.h"
#include "wakeup.h"

namespace firn::simulation {

/// A stand-in for Raft: the agreed log, its state, and the leader. Committed entries are ordered and never lost. Until
/// then they may be dropped, delayed, duplicated or reordered.
///
/// All nodes share one state, and no read is staler than a barrier allows. `replay` checks that every replica would
/// reach the same state.
class LogGroup {
 public:
  struct Entry {
    metadata::LogEntry::Kind kind;
    metadata::Origin origin;
    std::string command;
    metadata::Answer answer;
    std::optional<metadata::MapRecord> map;
    std::chrono::nanoseconds at{};
  };
  LogGroup(Network& network, std::uint32_t nodes, Random random, Trace& trace);

  const metadata::MapState& state() const { return state_; }
  metadata::MapState& mutable_state() { return state_; }  ///< To break it.
  /// The initial node count.
  std::uint32_t nodes() const { return nodes_; }
  /// Adds a learner. It becomes a voter once a voter is retired.
  void join(NodeId node) { learners_.insert(node); }
  void retire(NodeId node);
  /// Entries 1.. in order.
  const std::vector<Entry>& entries() const { return entries_; }
  std::uint64_t committed() const { return entries_.size(); }
  Signal& changed() { return changed_; }
  /// Called with each index that was applied.
  std::function<void(std::uint64_t)> on_applied;
  /// The state can't be read: nothing is applied any more.
  std::function<void(const Error&)> on_failed;

  NodeId leader() const { return leader_; }
  /// The node's own view: a deposed leader may not know yet.
  bool leads(NodeId node) const;
  bool leader_has_quorum() const { return leader_.value != 0 && has_quorum(leader_); }
  void depose();

  /// Sends a proposal to the current leader, without reporting the outcome.
  boost::asio::awaitable<void> carry(metadata::LogEntry::Kind kind, metadata::Origin origin, std::string command);
  /// Deposes leaders that are cut off, and elects others. Until `ended`.
  boost::asio::awaitable<void> hold_elections(const bool& ended);

  /// Replaces the state with an older one and applies the epoch bump of a restore or a forced membership. No node may
  /// be running. `replay` does not work afterwards.
  void restore(metadata::MapState backup);

  /// The state of a replica that replays the entire log, with a restart after `restart_at`.
  Result<metadata::MapState> replay(std::uint64_t restart_at) const;

 private:
  bool has_quorum(NodeId node) const;
  void commit(metadata::LogEntry::Kind kind, metadata::Origin origin, std::string command);

  Network& network_;
  const std::uint32_t nodes_;
  std::vector<NodeId> voters_;
  std::set<NodeId> learners_;
  Random random_;
  Trace& trace_;
  metadata::MapState state_;
  std::optional<metadata::Applier> applier_;
  std::vector<Entry> entries_;
  Signal changed_;
  NodeId leader_;
  bool failed_ = false;
  std::map<NodeId, std::chrono::nanoseconds> believes_until_;
};

}  // namespace firn::simulation
