#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "history.h"
#include "node.h"
#include "simulation.h"

namespace firn::simulation {

/// The state of one run: drives, network, log and node processes.
class Cluster {
 public:
  Cluster(Runtime& runtime, const Scenario& scenario);

  /// Starts all nodes, and makes the bucket.
  boost::asio::awaitable<void> begin();
  /// Ends all processes. Nothing is under way when it returns.
  boost::asio::awaitable<void> end();

  std::uint32_t nodes() const { return static_cast<std::uint32_t>(now_.size()); }
  Node* node(NodeId id) { return now_[id.value - 1]; }
  Node* any_node(Random& random);
  boost::asio::awaitable<void> start(NodeId id);
  /// With `power`, unsynced data on its drives is lost too.
  void kill(NodeId id, bool power);
  /// The nodes that should be up and are not.
  std::vector<NodeId> down() const;
  /// Creates the nodes and drives that were added to the map, and stops the retired ones.
  boost::asio::awaitable<void> follow_map();
  bool retired(NodeId id) const { return retired_.contains(id); }

  std::vector<Ground::Place>& drives() { return drives_; }
  /// Replaces the drive with an empty one. Its node must be down.
  void replace_drive(DriveIndex drive);
  NodeId owner(DriveIndex drive) const { return drives_[drive.value].owner; }

  /// Every drive is in, no extent is short of a shard, and nothing waits to be removed.
  bool whole() const;
  /// Whether the rebalance is complete: no moves remain, draining drives are empty, and the others are equally full.
  bool level();
  /// Why not, if not.
  const std::string& uneven() const { return uneven_; }
  /// The drives that leave, and what they have.
  std::string leaving() const;
  /// Whether all missing shards belong on this drive.
  bool only_short_on(DriveIndex drive) const;
  /// Whether no drive has orphans, or leftovers of moved shards.
  bool clean() const { return orphans().empty(); }
  std::string orphans() const;
  const metadata::MapRecord& map() const { return map_; }
  /// Compares the metadata with the drives, and reports mismatches to `wrong`.
  void check();
  void wrong(std::string what);

  Runtime& runtime;
  Random random;
  Trace trace;
  Network network;
  LogGroup log;
  History history;
  Outcome outcome;

 private:
  void applied(std::uint64_t index);
  void note_leases(const LogGroup::Entry& entry);
  void removing(DriveIndex drive, const ExtentId& extent);
  void check_count();
  void check_shards(const metadata::MapRecord& map, const metadata::SetRecord& set);
  metadata::MapRecord first_map() const;
  std::string find_uneven() const;
  std::string why_left(const metadata::MapRecord& map, DriveIndex drive, const volume::RecordKey& key) const;
  void add_place(NodeId owner);
  std::uint64_t some_capacity();
  void note_moves(std::uint64_t index);

  std::vector<Ground::Place> drives_;
  std::vector<Node*> now_;  // By node; null while it is down.
  std::vector<std::unique_ptr<Node>> all_;
  std::vector<std::uint64_t> starts_;
  std::map<std::string, VersionOrder> current_;
  std::map<LeaseId, std::pair<std::uint64_t, std::uint64_t>> writers_;  // Lease to member and start.
  const Scenario& scenario_;
  bool ended_ = false;
  std::uint64_t uuids_ = 0;
  std::set<NodeId> retired_;
  metadata::MapRecord map_;   // As of the newest entry.
  std::uint64_t judged_ = 0;  // Which version of it was looked at by `level`.
  std::string uneven_;
  std::uint64_t fragile_version_ = 0;  // The version of the map that `fragile_` is for.
  std::set<SetId> fragile_;
};

}  // namespace firn::simulation
