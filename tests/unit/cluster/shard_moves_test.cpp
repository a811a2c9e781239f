#include "firn/cluster/rebalance/shard_moves.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <map>
#include <thread>

#include "fake_cluster.h"
#include "firn/base/wait_on.h"
#include "firn/jobs/job.h"
#include "firn/placement/map_change.h"
#include "growing_cluster.h"
#include "map_metadata.h"

namespace firn::server {
namespace {

/// Lets the test supply the list of a set's extents.
class ListingMetadata final : public MapMetadata {
 public:
  using MapMetadata::MapMetadata;
  std::function<Result<std::vector<metadata::DegradedExtent>>()> list;
  std::atomic<std::size_t> lists = 0;
  std::chrono::milliseconds move_delay{0};  ///< How long it takes to store a map that has moves.

  Task<std::vector<metadata::DegradedExtent>> list_extents(SetId, ExtentId, std::size_t) override {
    co_await boost::asio::post(boost::asio::use_awaitable);  // Suspends like a network call.
    ++lists;
    co_return list();
  }
  Task<> put_cluster_map(metadata::MapRecord map) override {
    if (std::ranges::any_of(map.sets, [](const auto& set) { return !set.moves.empty(); })) {
      boost::asio::steady_timer timer(co_await boost::asio::this_coro::executor, move_delay);
      co_await timer.async_wait(boost::asio::use_awaitable);
    }
    co_return co_await MapMetadata::put_cluster_map(std::move(map));
  }
  Task<> mark_missing(std::vector<metadata::DegradedExtent>) override { co_return Unit{}; }
};

class IdleMaintenance final : public objects::Maintenance {
 public:
  std::function<void(DriveIndex)> on_sweep = [](DriveIndex) {};

  jobs::Job reclaim_job() override { return {}; }
  jobs::Job sweep_job() override { return {}; }
  Task<> sweep_again(DriveIndex drive) override {
    on_sweep(drive);
    co_return Unit{};
  }
  void drive_returned(DriveIndex) override {}
};

/// The first node of five has gone for good.
Map without_a_node() {
  return changed(cluster_of(5, 2), [](MapChange& change) {
    change.put_out(DriveIndex{0});
    change.put_out(DriveIndex{1});
  });
}

/// This node leads.
struct GivingUpShards : ::testing::Test {
  explicit GivingUpShards(Map map = without_a_node()) : metadata(std::move(map)) {}

  volume::testing::FakeCluster cluster;
  ListingMetadata metadata;
  IdleMaintenance maintenance;
  MapKeeper keeper{{.runtime = cluster.runtime(),
                    .metadata = metadata,
                    .volumes = cluster.client(),
                    .drive = [](DriveIndex) { return nullptr; },
                    .drive_lost = [](DriveIndex) -> boost::asio::awaitable<void> { co_return; }}};
  ShardMoves moves{{.runtime = cluster.runtime(),
                    .metadata = metadata,
                    .keeper = keeper,
                    .maintenance = [this] { return &maintenance; },
                    .serves = [](NodeId) { return false; },
                    .find = [](DriveIndex) { return nullptr; },
                    .patience = {.node = {}, .drive = {}}}};

  void run(boost::asio::awaitable<void> work) { wait_on(cluster.runtime().io(0), std::move(work)); }
  void SetUp() override {
    ASSERT_TRUE(cluster.run(keeper.start(metadata.map(), [](MapChange&) {})));
  }
  void TearDown() override { run(keeper.stop()); }
  /// False after a bound that no healthy run reaches.
  bool lists(std::size_t times) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (metadata.lists < times && std::chrono::steady_clock::now() < deadline) run(moves.look(true));
    return metadata.lists >= times;
  }
};

TEST_F(GivingUpShards, EndsSoonWhenTheNodeStops) {
  metadata.list = [] { return std::vector<metadata::DegradedExtent>(1'000); };  // There are always more.
  EXPECT_TRUE(lists(10));
  run(moves.stop());
}

TEST_F(GivingUpShards, IsTriedAgainAfterAnError) {
  metadata.list = [] { return error(Errc::durability_unavailable, "nobody leads the metadata, as it seems"); };
  EXPECT_TRUE(lists(3));
  run(moves.stop());
}

/// The drive may have had the slot before, and still hold shards of extents that were deleted since.
TEST_F(GivingUpShards, SweepsEachDriveAfterItHasGotItsLastSlot) {
  const auto slots = [this] {
    std::map<DriveIndex, std::size_t> counts;
    const auto map = metadata.map();
    for (const auto& drive : map.drives) {
      if (const std::size_t count = places_on(map, drive.index); count > 0) counts[drive.index] = count;
    }
    return counts;
  };
  auto when_swept = slots();
  ASSERT_EQ(when_swept.erase(DriveIndex{0}) + when_swept.erase(DriveIndex{1}), 2U);
  maintenance.on_sweep = [&](DriveIndex drive) { when_swept[drive] = slots()[drive]; };
  metadata.list = [] { return std::vector<metadata::DegradedExtent>(); };
  // Passes then fall before a slot changes hands and after it, but hardly ever in between.
  metadata.move_delay = std::chrono::milliseconds(30);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (when_swept != slots() && std::chrono::steady_clock::now() < deadline) {
    run(moves.look(false));
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  run(moves.stop());
  EXPECT_EQ(when_swept, slots());
}

constexpr DriveIndex kFirstDrained{6};

using Members = std::vector<DriveIndex>;

std::size_t on_drained(const Members& members) {
  return static_cast<std::size_t>(
      std::ranges::count_if(members, [](DriveIndex member) { return member >= kFirstDrained; }));
}

/// The last two nodes of five are drained, and out.
struct GivingUpDrainedNodes : GivingUpShards {
  GivingUpDrainedNodes()
      : GivingUpShards(changed(cluster_of(5, 2), [](MapChange& change) {
          for (const std::uint32_t node : {4U, 5U}) change.set_node_leaving(NodeId{node}, true);
          for (std::uint16_t drive = kFirstDrained.value; drive < 10; ++drive) change.put_out(DriveIndex{drive});
        })) {
    metadata.list = [] { return std::vector<metadata::DegradedExtent>(); };
  }
  /// The sets that are, or are not, readable without these nodes.
  std::vector<Members> sets(bool readable) const {
    std::vector<Members> found;
    const auto map = metadata.map();
    for (const auto& set : map.sets) {
      if ((on_drained(set.members) <= kShape.parity) == readable) found.push_back(set.members);
    }
    return found;
  }
};

TEST_F(GivingUpDrainedNodes, LeavesSetsTheirPlacesThatCantBeReadWithoutThem) {
  const auto unreadable = sets(false);
  ASSERT_FALSE(unreadable.empty());
  const auto have_left = [this] {
    return std::ranges::all_of(sets(true), [](const Members& members) { return on_drained(members) == 0; });
  };
  ASSERT_FALSE(have_left());
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!have_left() && std::chrono::steady_clock::now() < deadline) run(moves.look(false));
  run(moves.stop());
  EXPECT_TRUE(have_left());
  EXPECT_EQ(sets(false), unreadable);
}

}  // namespace
}  // namespace firn::server
