#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/client.h"
#include "firn/metadata/groups.h"

namespace firn::metadata {

class RaftTransport;

/// The metadata tier of one node: its log and state on the drives.
///
/// Threads: `open`, `restore` and `stop` block and belong to the main thread; all else from any thread. The node has a
/// thread that writes the log, one that applies it, and one for maintenance; they use no CPU when nothing is asked.
/// Durability: an acknowledged change is on m+1 drives (on all, if there are fewer) and survives the loss of any m.
/// Memory: `block_cache_bytes`, `memtable_bytes` and the log's queue (64 MiB).
class Node {
 public:
  struct Drive {
    DriveIndex index;
    std::filesystem::path directory;  ///< The drive's own: the node keeps to its `meta` folder.
  };
  struct Options {
    std::vector<Drive> drives;      ///< The drives that are present. The first start needs all.
    std::uint16_t drive_count = 0;  ///< n: all drives of the node, present or not.
    std::uint16_t losses = 0;       ///< m: how many may be lost. At least m+1 drives hold everything.
    Clock* clock = nullptr;         ///< Null: the system's.
    std::size_t block_cache_bytes = 64 << 20;
    std::size_t memtable_bytes = 64 << 20;
    int background_jobs = 2;  ///< RocksDB's flushes and compactions at once.
    std::uint64_t log_file_bytes = 32 << 20;
    /// When that much of the log is kept, the state is flushed so that it can be dropped. Bounds the replay of a start.
    std::uint64_t log_kept_bytes_max = 96 << 20;
    /// Kept free for log and state on each of their drives, so that deletes go on when a drive is full.
    std::uint64_t reserve_bytes = 64 << 20;
    /// Flush when stopped, so that the next start has nothing to replay.
    bool flush_at_stop = true;
    /// Which of a cluster's groups the drives' `directory` is for. Its maker's affair.
    GroupId group = {};
    std::uint32_t feature_level = 0;  ///< The highest that it knows; 0: as built. Tests have it know another.
    /// Called with the state's feature level when it is opened and when it changes. Must return at once.
    std::function<void(std::uint32_t)> level_changed = {};
    /// Log and state move to the drives for which this holds, and use others only while those are too few. Any thread.
    std::function<bool(DriveIndex)> is_preferred = {};
  };
  /// Called on the node's own threads. Must return at once.
  struct Events {
    /// The drive's log or state could not be written or read: it is out of the log set already. Record it as out.
    std::function<void(DriveIndex, const Error&)> drive_failed;
    /// Nothing can be committed any more (Errc::durability_unavailable, corrupt …). Reads go on.
    std::function<void(const Error&)> failed;
    /// The cluster map was changed, by whichever node. Also called with the map as it is when the node has started.
    std::function<void(const MapRecord&)> map_changed;
    /// Called when the leader changes, with 0 if there is none. Only in a cluster.
    std::function<void(NodeId leader)> leader_changed;
  };

  /// A cluster node's settings in addition to `Options`, whose `drives` and `drive_count` cover only this node.
  /// `losses` is 1: each node keeps log and state on two drives, as soon as it has two.
  struct ClusterOptions {
    /// The number of voters that the leader maintains for `members` nodes. In a smaller cluster, all nodes vote.
    static constexpr std::size_t voters_of(std::size_t members) { return members >= 5 ? 5 : 3; }

    Options local;
    NodeId node;
    Uuid cluster;
    /// Used only at the first start. `voters` bootstrap the cluster. Each must have the same list, and must know that
    /// the cluster was never bootstrapped before. All other nodes set `join`.
    std::vector<NodeId> voters;
    /// Start empty, as a new node or one whose drives were replaced. The node asks `peers` to admit it, and receives
    /// all state from them.
    bool join = false;
    std::vector<NodeId> peers;   ///< All other nodes, for as long as the node does not know its cluster's members.
    std::size_t voters_max = 5;  ///< `voters_of` also limits the count.
    RaftTransport* transport = nullptr;  ///< Must outlive the node.
    std::chrono::milliseconds tick{50};
    std::uint32_t heartbeat_ticks = 2;
    std::uint32_t election_ticks = 12;  ///< A voter starts an election after this long without a leader message.
    /// A voter that is silent for that long is replaced by a node that is not.
    std::chrono::milliseconds voter_lost_after{std::chrono::minutes(5)};
    /// How often the leader sweeps the leftover uploads of deleted buckets, in case the deleting node has failed.
    std::chrono::milliseconds sweep_period{std::chrono::minutes(1)};
    /// How long a write or read waits for a leader before it fails.
    std::chrono::milliseconds patience{10'000};
    /// The log entries retained for an unreachable node. Four times as many are retained for a reachable node that
    /// lags. A node further behind gets a snapshot. An entry takes up to 200 bytes of memory on each node.
    std::uint64_t entries_kept = 2'000'000;
    /// How many metadata groups the cluster has, from its beginning on: up to kGroupsMax.
    std::uint16_t groups = 1;
  };

  /// A node's part in the cluster's metadata.
  struct Member {
    NodeId node;
    bool voter = false;
    bool recently_heard = false;   ///< Known only on the leader, and false elsewhere.
    std::uint64_t last_index = 0;  ///< The leader's match index for this member.
  };
  /// Nodes are added at their own request (`ClusterOptions::join`). The leader promotes learners if there are too few
  /// voters.
  enum class MemberChange : std::uint8_t { make_learner, make_voter, remove };

  struct Status {
    std::uint64_t log_set = 0;        ///< Its number.
    std::vector<DriveIndex> members;  ///< Drives that hold log and state.
    std::vector<DriveIndex> living;   ///< Drives that hold the record of the log set.
    std::uint64_t applied_index = 0;
    std::uint64_t persisted_index = 0;  ///< Entries up to it are read back on all members, out of the log.
    std::uint64_t log_bytes = 0;        ///< Per member, in log files that cannot be recycled yet.
    std::uint64_t copies_repaired = 0;  ///< State file copies repaired since startup.
    bool full_size = false;             ///< The log set has its target number of members.
    bool short_of_space = false;        ///< A drive is full: commands that add data are rejected.
    bool failed = false;
    std::uint32_t feature_level = 1;  ///< The rules that commands are written by, which all nodes know.
    std::uint64_t last_index = 0;     ///< In a cluster: the last entry of this node's log, committed or not.
    bool stale = false;               ///< It has failed because the cluster was recovered without this node.
  };

  struct VerifyReport {
    std::uint64_t rows = 0, objects = 0, parts = 0;
    std::uint64_t problems = 0;         ///< Rows that contradict each other or can't be read.
    std::uint64_t copies_repaired = 0;  ///< Damaged state file copies restored from another member.
    std::vector<std::string> details;   ///< The first problems.
  };

  /// Recovers what the drives hold, or formats them at the first start. Errc::durability_unavailable when too few
  /// drives are there, corrupt when acknowledged entries are damaged everywhere, already_exists when another process
  /// has them.
  static Result<std::unique_ptr<Node>> open(Runtime& runtime, Options options, Events events);
  /// Opens a cluster node. Recovers its state as `open` does, and serves once there is a leader.
  /// Errc::invalid_argument, with a message for the operator, if its drives have a different number of groups.
  static Result<std::unique_ptr<Node>> open_cluster(Runtime& runtime, ClusterOptions options, Events events);
  /// Fills new drives from a backup. Errc::already_exists if one of them holds metadata.
  static Result<> restore(Runtime& runtime, Options options, const std::filesystem::path& backup);

  using MapEdit = std::function<void(MapRecord&)>;
  /// The same for one node of a cluster whose metadata is gone everywhere: it is the cluster's only member then, and
  /// the others join it with nothing of their own. `voters`, `peers` and `transport` are not looked at.
  /// The backup may be one of a single machine: `change_map` then says whose its drives are from now on. Where
  /// `groups` are more than the backup has, the others are new: what is in a bucket stays in its group.
  static Result<> restore_cluster(Runtime& runtime, ClusterOptions options, const std::filesystem::path& backup,
                                  const MapEdit& change_map = {});

  /// Recovery after the permanent loss of a majority of voters. Reports the membership stored on a surviving node's
  /// drives. With `force`, makes that node, which must be stopped, the only member. Acknowledged writes that never
  /// reached it are lost. Other survivors must rejoin empty. A node that starts with stale state fails
  /// (`Events::failed`) once it contacts a recovered node. The same applies after a restore.
  struct RenamedBucket {
    std::string before, now;
  };
  struct ForcedMembership {
    struct Group {
      std::vector<NodeId> voters;   ///< Before the change.
      std::uint64_t committed = 0;  ///< The last entry that the node knew to be committed.
      std::uint64_t last = 0;       ///< The last log entry. All entries up to it are kept.
    };
    NodeId node;
    std::vector<Group> groups;
    /// One group may have lost a bucket's deletion while another has a newer bucket of that name. The old bucket then
    /// reappears under a different name.
    std::vector<RenamedBucket> renamed;
  };
  /// Errc::not_found for drives without a cluster's metadata, invalid_argument for a log that can't be forced. With
  /// several groups, one that was cut short leaves drives that no node opens until it is called again. `runtime` runs.
  static Result<ForcedMembership> force_membership(Runtime& runtime, const Options& options, bool force);

  /// The number of metadata groups on the drives. 0 if they hold no metadata.
  static std::uint16_t groups_on(const std::vector<Drive>& drives);

  struct BackupSummary {
    MapRecord map;
    std::uint64_t log_entries = 0;  ///< Applied entries, summed over all groups.
    UnixMs time_ms = 0;             ///< The time of the last entry.
    std::uint32_t feature_level = 1;
  };
  /// Reads and checks a whole backup. Errc::corrupt, not_found.
  static Result<BackupSummary> inspect_backup(const std::filesystem::path& backup);

  virtual ~Node() = default;
  virtual Client& client() = 0;
  /// The status of group 0. The methods below also apply to group 0 unless they mention groups.
  virtual Status status() const = 0;

  /// The metadata groups, each a Node with its own log, members and leader. With one group, just this node. Send
  /// requests through `client`, which routes them.
  virtual std::vector<Node*> groups() { return {this}; }
  /// Whether every group has the newest cluster map, as far as this node knows. Where one lacks it, a leader was lost
  /// amid a change: `client().cluster_map()` brings them all to it.
  virtual bool map_is_everywhere() const { return true; }

  /// Reports a removed or failed drive. Another drive replaces it in the log set.
  virtual void drive_failed(DriveIndex drive) = 0;
  /// Reports that the drive is back, was replaced, or is new.
  virtual void drive_returned(DriveIndex drive, std::filesystem::path directory) = 0;
  /// Removes the drive permanently, so that later starts do not need it. Returns whether log and state have moved off
  /// it. Until then the drive must stay, and the call may be repeated.
  virtual bool retire_drive(DriveIndex drive) = 0;

  /// All changes go through the leader. `leader` is 0 if there is none. A standalone server is its own leader.
  virtual bool is_leader() const { return true; }
  virtual NodeId leader() const { return {}; }
  /// Which history of the cluster the metadata is of: another, higher one begins when the membership is forced or a
  /// backup restored. 0 since the cluster began.
  virtual std::uint64_t history() const { return 0; }
  virtual std::vector<Member> members() const { return {}; }
  /// Leader only, one change at a time. Returns once the change is in effect. Errc::durability_unavailable if this node
  /// is not the leader, or loses leadership.
  virtual Task<> change_members(MemberChange change, NodeId node);
  /// Hands leadership to `to`, or to whichever voter follows most closely (0): before a planned stop. Nothing to do
  /// where this node does not lead.
  virtual Task<> transfer_leadership(NodeId to);

  /// From now on commands are of the highest feature level that this node knows. Nodes that don't know it stop, now and
  /// later: the caller has made sure that there are none. Nothing to do where it has that level.
  Task<> raise_level() { return raise_level_to(UINT32_MAX); }
  /// The same, but no higher than `most`.
  virtual Task<> raise_level_to(std::uint32_t most) = 0;

  /// Writes a snapshot of the state to a new file, synced.
  virtual Task<> backup(std::filesystem::path file) = 0;
  /// Reads all rows and all copies of all files, repairs damaged copies, and cross-checks redundant data.
  virtual Task<VerifyReport> verify() = 0;

  /// The first half of `stop`: other voters take over, and whatever waits for a leader, or is asked of this node from
  /// now on, fails at once.
  virtual void expect_stop() {}
  /// Rejects new work and finishes work in progress. The runtime must still be running.
  virtual void stop() = 0;
};

}  // namespace firn::metadata
