#pragma once

#include <firn_raft.h>

#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "log/drive_log.h"
#include "log/log_sizes.h"
#include "log/read_barriers.h"

namespace firn::metadata {

/// The directory of the Raft log on a drive.
inline std::filesystem::path raft_path(const std::filesystem::path& drive) { return drive / "meta" / "raft"; }

/// The log of a cluster, agreed on by Raft: this node's part, kept on drives of its log set (decision 0006).
///
/// Threads: Raft's threads call the events and the sink; see firn_raft.h.
/// Durability: an entry passed to the sink is synced on all log drives of a majority of voters, and of this node.
/// Memory: pending proposals, up to `queue_count_max` and `queue_bytes_max`.
class RaftLog final : public DriveLog {
 public:
  using Clock = std::chrono::steady_clock;
  struct Options {
    std::uint64_t file_bytes = 32 << 20;
    FirnRaftTimes times{.tick_ms = 50, .heartbeat_ticks = 2, .election_ticks = 12};
    /// How long a proposal or a barrier waits for a leader.
    std::chrono::milliseconds patience{10'000};
    /// The log retained on each drive for an unreachable member: several minutes of small bodies, or an hour of larger
    /// objects. Startup reads the entire retained log.
    std::uint64_t bytes_kept = 2ULL << 30;
    std::uint64_t entries_kept = 2'000'000;      ///< The same limit in entries.
    std::uint64_t entries_always_kept = 10'000;  ///< For members that are a little behind.
    std::size_t queue_count_max = 16'384;
    std::size_t queue_bytes_max = 64 << 20;
    std::function<bool(DriveIndex)> full;
    std::function<bool()> short_of_space;  ///< While true, no entries are retained for lagging members.
  };
  /// Called on Raft's threads. Must not block unless noted.
  struct Events {
    std::function<void(std::uint64_t to, std::string_view message)> send;
    std::function<bool(std::uint64_t index)> install;  ///< May wait. Whether the state is the snapshot's now.
    std::function<void()> snapshot_wanted;
    std::function<void(std::uint64_t from, std::string name)> snapshot_offered;
    std::function<void(NodeId leader)> leader_changed;
    std::function<void()> tick;
    std::function<void(const Error&)> failed;
  };

  /// Recovers the log from `drives`, which are those of the log set that are present. `set` must outlive the log.
  static Result<std::unique_ptr<RaftLog>> open(LogSet& set, const std::vector<LogSet::Drive>& drives, Options options,
                                               Events events);
  ~RaftLog() override;

  /// The recovered state. All zeros if there is no log.
  const FirnRaftRecovered& recovered() const { return recovered_; }
  /// Creates a new log: with all voters, after entry `index`; or with none, to receive everything from the leader.
  Result<> begin(std::uint64_t member, const std::vector<std::uint64_t>& voters, std::uint64_t index);
  /// Before `start`: gives the log a new member id, which the cluster must admit. The id is persisted once admitted.
  Result<> renumber(std::uint64_t member);
  /// The voters and the log's position.
  Result<FirnRaftStandpoint> standpoint(std::vector<std::uint64_t>& voters) const;
  /// Replaces `start` after the permanent loss of a majority. Makes this member the only one, and commits its entire
  /// log. Then appends the epoch bump `leap` (apply/leap.h), if not empty, because the lost members may have been
  /// further ahead. A new recovery generation begins at `now`, which excludes the lost members if they restart.
  Result<> stand_alone(UnixMs now, std::string_view leap);
  /// Before `start`: sets the applied index, and the number of this process start.
  void set_start(std::uint64_t applied, std::uint64_t start);

  void start(Sink sink) override;
  void expect_stop() override;
  void stop() override;
  void propose(std::unique_ptr<Proposal> proposal) override;
  bool reads_need_barrier() const override { return true; }
  void read_barrier(Barrier reached) override;
  Status status() const override;
  std::vector<DriveIndex> members() const override;
  void drive_left(DriveIndex drive) override { firn_raft_drop_drive(raft_, drive.value); }
  Result<> release_drive(DriveIndex drive) override {
    drive_left(drive);
    return {};
  }
  Result<> prepare() override { return {}; }
  void drop_below(std::uint64_t index) override;
  Result<> join_drive(const LogSet::Drive& drive) override;

  /// The oldest entries retained for lagging members that are unreachable and reachable.
  struct Oldest {
    std::uint64_t for_absent = 0, for_present = 0;
  };
  Oldest oldest_kept() const;
  /// Retains the entries from `first` on for another minute, for lagging members.
  void keep(std::uint64_t first);

  /// The applier reports that the state includes all entries up to `index`.
  void applied(std::uint64_t index);

  std::uint64_t member() const { return recovered_.member; }
  FirnRaftStatus standing() const;
  std::vector<FirnRaftMember> raft_members() const;
  /// For calls that bypass this class: messages, members, snapshots.
  FirnRaft* raft() const { return raft_; }

 private:
  /// A fence at this sequence number resolves all proposals of earlier starts, and none of this start.
  static constexpr std::uint64_t kFirstSequence = 1;
  struct Pending {
    std::unique_ptr<Proposal> proposal;
    Clock::time_point until;
    Clock::time_point sent;
  };
  RaftLog(LogSet& set, Options options, Events events);
  FirnRaftCallbacks callbacks();
  std::uint64_t last_to_cut(std::uint64_t index) const;

  // On Raft's threads.
  void on_committed(const FirnRaftEntry* entries, std::size_t count);
  bool on_install(std::uint64_t index);
  void on_standing(bool leads, std::uint64_t leader, std::uint64_t term);
  void on_dropped();
  void on_tick();
  void on_failed(const Error& why);
  bool on_drive_lost(DriveIndex drive, const std::string& why);

  Result<CommittedEntry> take_entry(const FirnRaftEntry& entry);
  /// Handles a committed fence. Outstanding proposals below its sequence number can never apply.
  void settle(const Origin& fence);
  void send_queue();
  void send_fence(Clock::time_point now);
  void take_late(std::deque<Pending>& late, Clock::time_point now);
  std::vector<Pending> take_all();
  bool is_stopping() const;
  Origin origin(std::uint64_t sequence) const { return {.member = member(), .start = start_, .sequence = sequence}; }
  Clock::duration election() const;

  LogSet& set_;
  const Options options_;
  const Events events_;
  FirnRaft* raft_ = nullptr;
  FirnRaftRecovered recovered_{};
  std::uint64_t found_bytes_ = 0;  ///< The size of the log's files at open.
  std::uint64_t start_ = 0;
  Sink sink_;
  ReadBarriers barriers_;

  mutable std::mutex mutex_;               ///< Guards the fields below.
  std::deque<Pending> queue_;              ///< Not sent: there is no leader.
  std::map<std::uint64_t, Pending> sent_;  ///< By sequence.
  std::size_t pending_bytes_ = 0;
  std::uint64_t next_sequence_ = kFirstSequence;
  std::uint64_t fence_below_ = 0;  ///< Proposals below this need a fence. 0: none.
  Clock::time_point fence_sent_;
  std::uint64_t leader_ = 0;
  std::uint64_t term_ = 0;
  bool stopping_ = false;
  bool failed_ = false;
  std::uint64_t dropped_below_ = 0;
  LogSizes sizes_;  ///< The sizes of committed entries.
  std::uint64_t kept_from_ = 0;
  Clock::time_point kept_until_;
};

}  // namespace firn::metadata
