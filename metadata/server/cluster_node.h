#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "firn/base/steady_condition.h"
#include "firn/metadata/transport.h"
#include "log/raft_log.h"
#include "server/cluster_clock.h"
#include "server/local_node.h"
#include "server/membership.h"
#include "server/state_snapshot.h"

namespace firn::metadata {

/// The metadata tier of one node of a cluster: the same state and drives, behind a log the nodes agree on.
///
/// Threads: LocalNode's, three for Raft, and one that creates and fetches snapshots.
class ClusterNode final : public LocalNode, public RaftEndpoint {
 public:
  ClusterNode(Runtime& runtime, ClusterOptions options, Events events);
  ~ClusterNode() override;

  bool is_leader() const override { return raft_status().leads; }
  NodeId leader() const override;
  std::uint64_t history() const override { return history_; }
  std::vector<Member> members() const override;
  Status status() const override {
    Status status = LocalNode::status();
    status.last_index = raft_status().last;
    status.stale = stale_;
    return status;
  }
  Task<> change_members(MemberChange change, NodeId node) override;
  Task<> transfer_leadership(NodeId to) override;
  void expect_stop() override;
  void stop() override;

  void receive(NodeId from, std::string message) override;
  void unreachable(NodeId to) override;
  Result<std::shared_ptr<SnapshotSource>> open_snapshot(std::string_view name) override;

 protected:
  bool is_cluster() const override { return true; }
  Result<> prepare_log(const std::vector<LogSet::Drive>& members) override;
  Result<> open_log(const std::vector<LogSet::Drive>& members) override;
  void start() override;
  void batch_applied() override;
  bool may_begin() const override { return !rejoins_; }
  Clock& command_clock() override { return time_; }
  bool time_is_known() const override;
  bool may_reset_time() const override;

 private:
  RaftLog& log() const { return static_cast<RaftLog&>(*log_); }
  /// All zero after the stop.
  FirnRaftStatus raft_status() const {
    const Gatekeeper::Pass pass(accessors_);
    return pass ? log().standing() : FirnRaftStatus{};
  }
  RaftLog::Options log_options();
  RaftLog::Events log_events();
  std::uint64_t new_number() const;
  Result<> begin_log();
  Result<> begin_anew();

  // On Raft's threads.
  void on_tick();
  void look_whether_joined();
  void record_newest();
  void let_in_who_asked(std::chrono::steady_clock::time_point now);
  void ask_time(const std::vector<FirnRaftMember>& members);
  void tell_term(NodeId to);
  void heard_term(NodeId from, std::uint64_t term);
  void refuse_snapshot(NodeId leader);
  void keep_log(const std::vector<FirnRaftMember>& members, std::chrono::steady_clock::time_point now);
  bool install(std::uint64_t index);
  Result<> replace_state(std::uint64_t index);
  void leader_became(NodeId leader);

  void asked_to_join(NodeId from, std::uint64_t member);
  void tell_time(NodeId to, std::uint64_t asked);
  void send(NodeId to, char kind, std::string_view payload);
  void send(NodeId to, char kind, std::initializer_list<std::uint64_t> numbers);
  /// On a thread that may block, one after another.
  void later(std::function<void()> work);
  void work();
  void make_snapshot();
  void fetch_snapshot(std::uint64_t from, const std::string& name);
  Result<> fetch_files(NodeId from, const std::string& name);
  void let_snapshot_go();
  void drop_snapshots();
  std::optional<FirnRaftMember> find_member(NodeId node) const;
  std::uint64_t closest_voter() const;
  Task<std::uint64_t> await_closest_voter();
  void hand_over();

  const ClusterOptions cluster_;
  MembershipKeeper keeper_;
  std::atomic<bool> rejoins_{false};  ///< The local state may be stale, and the node is not readmitted yet.
  ClusterClock time_;
  std::chrono::steady_clock::time_point next_time_;  ///< When the next time request is due.
  std::chrono::steady_clock::time_point next_second_;
  std::chrono::steady_clock::time_point led_at_ = std::chrono::steady_clock::now();  ///< When a leader was last seen.
  std::atomic<bool> stale_{false};         ///< A peer has a later recovery generation.
  std::atomic<std::uint64_t> history_{0};  ///< The recovery generation at the last tick. Kept if the log fails.
  std::chrono::steady_clock::time_point next_sweeps_;
  std::uint64_t kept_from_ = 0;  ///< On the leader: the value last sent to the followers.
  std::chrono::steady_clock::time_point keep_told_;
  std::atomic<bool> attached_{false};
  bool stop_expected_ = false;

  std::mutex mutex_;  ///< Guards the fields below.
  SteadyCondition wake_;
  std::deque<std::function<void()>> work_;
  std::set<std::uint64_t> asking_;  ///< Members that await admission.
  bool worker_stops_ = false;
  std::shared_ptr<StateSnapshot> snapshot_;  ///< The snapshot offered to followers.
  std::chrono::steady_clock::time_point snapshot_used_;
  std::vector<DriveIndex> fetched_to_;  ///< Drives that have the snapshot fetched last.
  std::thread worker_;
};

}  // namespace firn::metadata
