// Nodes that are restarted for years: the number of sets stays bounded, and no shard is lost sight of.
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/cluster/health/stop_rules.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/placement/map_change.h"
#include "machine.h"

namespace firn::simulation {
namespace {
namespace restarts_test {

using metadata::Machine;
using server::MapChange;
using server::PlannedMove;

constexpr erasure::Shape kShape{4, 2};
constexpr std::uint64_t kExtentBytes = 100'000;
constexpr std::size_t kAll = 1'000'000;
/// Later writes overwrite earlier ones.
constexpr std::uint64_t kKeys = 60;

/// Uses the real map and metadata, and models drive contents as lists. Moves, repairs and cleanup advance in small
/// steps, so that a restart can interrupt any of them.
class Restarts {
 public:
  struct Size {
    std::uint32_t nodes = 6;
    std::uint16_t drives_each = 1;
    std::uint32_t zones = 3;  // 0: not told.
  };
  Restarts(Size size, unsigned seed) : random_(seed) {
    std::vector<metadata::DriveRecord> drives;
    for (std::uint32_t node = 0; node < size.nodes; ++node) {
      for (std::uint16_t i = 0; i < size.drives_each; ++i) {
        auto& drive = drives.emplace_back();
        drive.index = DriveIndex{static_cast<std::uint16_t>(drives.size() - 1)};
        drive.uuid.bytes.fill(static_cast<std::uint8_t>(drives.size()));
        drive.domain = server::domain_of(NodeId{node + 1});
        if (size.zones > 0) drive.zone = std::to_string(node % size.zones);
      }
    }
    map_ = server::first_map(Uuid{}, std::move(drives), kShape);
    EXPECT_TRUE(machine_.apply(metadata::PutClusterMap{map_}));
    bucket_ = machine_.make_bucket("bucket");
    lease_ = machine_.apply_for<LeaseId>(metadata::RegisterGateway{Uuid{}}).value();
  }

  const metadata::MapRecord& map() const { return map_; }
  std::size_t refused() const { return refused_; }
  std::size_t committed() const { return committed_count_; }
  unsigned chance(unsigned of) { return static_cast<unsigned>(random_() % of); }

  /// As planned, or by a crash.
  void stop(std::uint32_t node) {
    if (chance(2) == 0) {
      for_drives(node, [](MapChange& change, DriveIndex drive) { change.set_closing(drive, true); });
      work(chance(3));
    }
    for_drives(node, &MapChange::put_out);
    ++away_;
  }
  void start(std::uint32_t node) {
    for_drives(node, &MapChange::put_in);
    --away_;
  }

  /// Stops the node if the stop rules allow it, and compares their verdict with what the drives hold.
  bool stop_if_granted(NodeId node, const server::NodeSet& down, const std::vector<metadata::Node::Member>& members) {
    const server::StopCheck rules({map_, metadata::kFeatureLevel, {members}, down}, {node});
    bool is_allowed = rules.check_quorum().is_allowed();
    for (const auto& [key, extent] : committed_) is_allowed &= rules.check_reads(set_of_.at(extent), 0).is_allowed();
    for (const auto& extent : degraded()) is_allowed &= rules.check_reads(extent.set, extent.missing).is_allowed();
    if (!is_allowed) return false;

    const auto has_majority = [&](NodeId without) {
      int lead = 0;
      for (const auto& member : members) {
        if (member.voter) lead += down.contains(member.node) || member.node == without ? -1 : 1;
      }
      return lead > 0;
    };
    const auto abilities = [&](NodeId without) {
      std::set<std::string> all;
      if (has_majority(without)) all.insert("a majority");
      if (!writable_sets().empty()) all.insert("writes");
      for (const auto& [key, extent] : committed_) {
        if (readable(extent) >= needed(extent)) all.insert(to_string(extent));
      }
      return all;
    };
    std::set<std::string> before = abilities({});
    // A moving shard is recorded as missing when either of its drives is replaced. The rules go by that record, and
    // do not wait for an extent that it calls lost.
    for (const auto& extent : degraded()) {
      const unsigned recorded = kShape.total() - static_cast<unsigned>(std::popcount(extent.missing));
      if (recorded < needed(extent.extent)) before.erase(to_string(extent.extent));
    }
    for_drives(node.value, &MapChange::put_out);
    ++away_;
    const std::set<std::string> after = abilities(node);
    for (const auto& each : before) EXPECT_TRUE(after.contains(each)) << "node " << node.value << " cost " << each;
    return true;
  }

  /// Replaces a drive of a node that is down with an empty one, if all extents stay readable.
  void replace_drive(std::uint32_t node) {
    for (const auto& [extent, set] : set_of_) {
      if (readable(extent) < needed(extent)) return;
    }
    const DriveIndex drive = server::drives_of_node(map_, NodeId{node}).front();
    held_[drive].clear();
    Uuid uuid = server::find_drive(map_, drive)->uuid;
    ++uuid.bytes[0];
    change([&](MapChange& change) { change.replace(drive, uuid); });
    for (const auto& set : map_.sets) record_owed(set, drive);
  }

  /// Runs some writes and background work.
  void work(unsigned steps) {
    for (; steps > 0; --steps) {
      write();
      switch (chance(4)) {
        case 0:
          move();
          break;
        case 1:
          balance();
          break;
        case 2:
          remove_leftovers();
          break;
        default:
          repair();
      }
      check();
    }
  }

  /// Until nothing is left to do.
  void settle() {
    in_full_ = true;
    for (int steps = 0; steps < 1'000 && !settled(); ++steps) {
      move();
      balance();
      repair();
    }
    in_full_ = false;
    remove_leftovers();
    EXPECT_TRUE(settled());
    check();
    for (const auto& set : map_.sets) {
      for (const auto& move : set.moves) EXPECT_TRUE(move.done);
    }
    EXPECT_EQ(metadata::query::count_below_full_redundancy(machine_.state).value(), 0U);
  }

 private:
  using Shard = std::pair<ExtentId, std::uint8_t>;

  template <class Changes>
  void change(Changes changes) {
    MapChange change(map_, metadata::kFeatureLevel);
    changes(change);
    const auto after = change.finish();
    if (!after) return;
    map_ = *after;
    ASSERT_TRUE(machine_.apply(metadata::PutClusterMap{map_}));
  }
  template <class Each>
  void for_drives(std::uint32_t node, Each each) {
    change([&](MapChange& change) {
      for (const auto drive : server::drives_of_node(map_, NodeId{node})) std::invoke(each, change, drive);
    });
  }

  void record_owed(const metadata::SetRecord& set, DriveIndex drive) {
    std::uint32_t owed = 0;
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      if (std::ranges::count(places_of(set, shard), drive) > 0) owed |= 1U << shard;
    }
    auto extents = metadata::query::list_extents(machine_.state, {.set = set.id, .after = {}, .limit = kAll}).value();
    for (auto& extent : extents) extent.missing = owed;
    ASSERT_TRUE(machine_.apply(metadata::MarkMissing{extents}));
  }

  std::vector<metadata::SetRecord> writable_sets() const {
    const auto map = server::to_cluster_map(map_);
    std::vector<metadata::SetRecord> open;
    std::ranges::copy_if(map_.sets, std::back_inserter(open), [&](const auto& set) {
      return set.open && write_quorum(map, *map.find_set(set.id)).reachable();
    });
    return open;
  }

  void write() {
    const auto open = writable_sets();
    if (open.empty()) {
      ++refused_;
      return;
    }
    const auto& set = open[random_() % open.size()];
    metadata::NewExtent written{{lease_, ++extents_}, set.id, set.epoch, kExtentBytes, 0};
    for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
      if (server::is_in(map_, set.members[shard])) {
        held_[set.members[shard]].emplace(written.extent, shard);
      } else {
        written.missing |= 1U << shard;
      }
    }
    set_of_[written.extent] = set.id;
    written_.push_back(written);
    // Some are committed long after they were written.
    while (written_.size() > 10) commit(random_() % written_.size());
  }

  void commit(std::size_t which) {
    const auto written = written_[which];
    written_.erase(written_.begin() + static_cast<std::ptrdiff_t>(which));
    const std::uint64_t key = written.extent.counter % kKeys;
    auto put = metadata::put_extent(bucket_, std::to_string(key), written.extent, written.extent_bytes);
    put.body.extents[0] = written;
    put.body.slices[0].set = written.set;
    const auto answer = machine_.apply(put);
    EXPECT_TRUE(answer || answer.code() == Errc::stale_epoch);
    forget(answer ? std::exchange(committed_[key], written.extent) : written.extent);
    committed_count_ += answer ? 1 : 0;
  }
  void forget(const ExtentId& extent) {
    set_of_.erase(extent);
    for (auto& [drive, shards] : held_)
      std::erase_if(shards, [&](const Shard& shard) { return shard.first == extent; });
  }

  /// As in Mover, a move finishes once a full scan finds all its records on the target.
  void move() {
    std::vector<PlannedMove> finished;
    for (const auto& set : map_.sets) {
      for (const auto& move : set.moves) {
        const DriveIndex to = set.members[move.shard];
        const bool goes_on =
            server::is_in(map_, to) && server::is_in(map_, move.from) && !server::find_drive(map_, move.from)->closing;
        if (!move.done && goes_on && copy(set.id, move, to)) finished.push_back({set.id, move.shard, to});
      }
    }
    change([&](MapChange& change) {
      for (const auto& move : finished) change.finish_move(move.set, move.shard, move.to);
    });
  }
  bool copy(SetId set, const metadata::MoveRecord& move, DriveIndex to) {
    bool all = in_full_ || chance(2) == 0;
    for (const Shard& shard : held_[move.from]) {
      if (shard.second != move.shard || set_of_[shard.first] != set) continue;
      if (in_full_ || chance(4) != 0) held_[to].insert(shard);
      all &= held_[to].contains(shard);
    }
    return all;
  }

  void balance() {
    const auto step = server::next_growth_step(map_);
    change([&](MapChange& change) {
      for (const auto& move : step.begin) change.begin_move(move.set, move.shard, move.to);
      change.add_sets(step.add_sets);
    });
  }

  /// Where readers look for the shard.
  static std::vector<DriveIndex> places_of(const metadata::SetRecord& set, std::uint8_t shard) {
    std::vector<DriveIndex> places{set.members[shard]};
    for (const auto& move : set.moves) {
      if (move.shard == shard && !move.done) places.push_back(move.from);
    }
    return places;
  }
  std::vector<DriveIndex> places_of(const Shard& shard) const {
    return places_of(*server::find_set(map_, set_of_.at(shard.first)), shard.second);
  }

  void remove_leftovers() {
    for (auto& [drive, shards] : held_) {
      if (!server::is_in(map_, drive)) continue;
      std::erase_if(
          shards, [&, drive = drive](const Shard& shard) { return std::ranges::count(places_of(shard), drive) == 0; });
    }
  }

  bool can_be_read(const Shard& shard) const {
    return std::ranges::any_of(places_of(shard), [&](DriveIndex drive) {
      return server::is_in(map_, drive) && held_.contains(drive) && held_.at(drive).contains(shard);
    });
  }
  unsigned readable(const ExtentId& extent) const {
    unsigned shards = 0;
    for (std::uint8_t shard = 0; shard < kShape.total(); ++shard) shards += can_be_read({extent, shard}) ? 1 : 0;
    return shards;
  }

  unsigned needed(const ExtentId& extent) const { return server::find_set(map_, set_of_.at(extent))->data_shards; }
  /// Assumes that the nodes that are down have returned.
  bool survives_any_node(const ExtentId& extent) {
    return std::ranges::all_of(map_.drives, [&](const auto& lost) {
      unsigned left = 0;
      for (std::uint8_t shard = 0; shard < kShape.total(); ++shard) {
        left += std::ranges::any_of(places_of({extent, shard}), [&](DriveIndex drive) {
          return server::find_drive(map_, drive)->domain != lost.domain && held_[drive].contains({extent, shard});
        });
      }
      return left >= needed(extent);
    });
  }

  std::vector<metadata::DegradedExtent> degraded() const {
    return metadata::query::list_degraded(machine_.state, {}, kAll).value();
  }

  void repair() {
    for (const auto& extent : degraded()) {
      const auto& set = *server::find_set(map_, extent.set);
      metadata::GoodShards good{extent.extent, set.epoch, 0};
      if (readable(extent.extent) < needed(extent.extent)) continue;
      for (std::uint8_t shard = 0; shard < kShape.total(); ++shard) {
        if ((extent.missing >> shard & 1U) == 0 || !server::is_in(map_, set.members[shard])) continue;
        held_[set.members[shard]].emplace(extent.extent, shard);
        good.shards |= 1U << shard;
      }
      ASSERT_TRUE(machine_.apply(metadata::MarkGood{{good}}));
    }
  }

  /// Checks that shards not recorded as missing are where readers expect them, and that fully redundant extents are
  /// readable with one node down.
  void check() {
    std::map<ExtentId, std::uint32_t> missing;
    for (const auto& extent : degraded()) {
      missing[extent.extent] = extent.missing;
    }
    for (const auto& [key, extent] : committed_) {
      for (std::uint8_t shard = 0; shard < kShape.total(); ++shard) {
        const auto places = places_of({extent, shard});
        const bool there =
            std::ranges::any_of(places, [&](DriveIndex drive) { return held_[drive].contains({extent, shard}); });
        ASSERT_TRUE(there || (missing[extent] >> shard & 1U) != 0) << to_string(extent) << ", shard " << +shard;
      }
      ASSERT_TRUE(away_ > 1 || missing[extent] != 0 || readable(extent) >= needed(extent)) << to_string(extent);
      ASSERT_TRUE(missing[extent] != 0 || survives_any_node(extent)) << to_string(extent);
    }
  }

  bool settled() const {
    const auto progress = server::growth_progress(map_);
    return progress.moving + progress.waiting + server::next_growth_step(map_).add_sets == 0 && degraded().empty();
  }

  std::mt19937 random_;
  Machine machine_;
  metadata::MapRecord map_;
  BucketId bucket_;
  LeaseId lease_;
  std::uint64_t extents_ = 0;
  std::map<DriveIndex, std::set<Shard>> held_;
  std::map<ExtentId, SetId> set_of_;
  std::vector<metadata::NewExtent> written_;
  std::map<std::uint64_t, ExtentId> committed_;  // By key.
  std::size_t committed_count_ = 0;
  unsigned away_ = 0;
  bool in_full_ = false;  // No work is left half done.
  std::size_t refused_ = 0;
};

constexpr Restarts::Size kSizes[] = {{6, 1, 3}, {6, 2, 3}, {6, 1, 0}, {4, 2, 0}, {5, 1, 0},
                                     {7, 1, 3}, {3, 1, 0}, {3, 2, 3}, {3, 4, 0}};

TEST(Restarts, OfOneNodeAfterAnotherNeedNoMoreSetsThanTheFirstOnes) {
  for (const auto& size : kSizes) {
    Restarts cluster(size, 1);
    std::size_t sets = 0;
    for (unsigned round = 1; round <= 20; ++round) {
      for (std::uint32_t node = 1; node <= size.nodes; ++node) {
        cluster.stop(node);
        cluster.work(2);
        cluster.start(node);
        cluster.settle();
      }
      if (round == 1) sets = cluster.map().sets.size();
      ASSERT_EQ(cluster.map().sets.size(), sets) << "round " << round << " of " << size.nodes << " nodes";
    }
    EXPECT_LE(sets, server::sets_for(0) + 2 * std::max<std::size_t>(8, cluster.map().drives.size()));
    EXPECT_EQ(cluster.refused(), 0U);
  }
}

TEST(Restarts, ThatFindEverythingHalfDoneLeaveAllWholeAndTheSetsFew) {
  for (const auto& size : kSizes) {
    Restarts cluster(size, 1);
    for (int i = 0; i < 100; ++i) {
      const std::uint32_t node = 1 + cluster.chance(size.nodes);
      const std::uint32_t other = 1 + cluster.chance(size.nodes);
      const bool two = other != node && cluster.chance(4) == 0;
      cluster.stop(node);
      cluster.work(cluster.chance(4));
      if (two) cluster.stop(other);
      cluster.work(cluster.chance(3));
      if (cluster.chance(8) == 0) cluster.replace_drive(node);
      cluster.start(node);
      cluster.work(cluster.chance(3));
      if (two) cluster.start(other);
      cluster.work(cluster.chance(4));
    }
    cluster.settle();
    EXPECT_GT(cluster.committed(), 100U);
    EXPECT_LE(cluster.map().sets.size(), 2 * server::sets_for(cluster.map().drives.size()));
  }
}

TEST(Restarts, ThatAreGrantedCostNoQuorumAndNoReadableObject) {
  unsigned granted = 0, granted_beside_another = 0, rejected = 0;
  for (const auto& size : kSizes) {
    Restarts cluster(size, 1);
    std::vector<metadata::Node::Member> members;
    for (std::uint32_t node = 1; node <= size.nodes; ++node) members.push_back({NodeId{node}, node <= 3});
    server::NodeSet down;
    for (int i = 0; i < 400; ++i) {
      SCOPED_TRACE(testing::Message() << size.nodes << " nodes of " << size.drives_each << " drives, step " << i);
      const NodeId node{1 + cluster.chance(size.nodes)};
      if (down.erase(node) > 0) {
        if (cluster.chance(3) == 0) cluster.replace_drive(node.value);
        cluster.start(node.value);
      } else if (down.empty() && cluster.chance(4) == 0) {
        cluster.stop(node.value);  // A failure gives no notice.
        down.insert(node);
      } else if (cluster.stop_if_granted(node, down, members)) {
        ++(down.empty() ? granted : granted_beside_another);
        down.insert(node);
      } else {
        ++rejected;
      }
      cluster.work(cluster.chance(3));
    }
  }
  EXPECT_GT(granted, 100U);
  EXPECT_GT(granted_beside_another, 50U);
  EXPECT_GT(rejected, 100U);
}

}  // namespace restarts_test
}  // namespace
}  // namespace firn::simulation
