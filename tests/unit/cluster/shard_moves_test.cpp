#include "firn/cluster/rebalance/shard_moves.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "fake_cluster.h"
#include "firn/base/wait_on.h"
#include "firn/jobs/job.h"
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

  Task<std::vector<metadata::DegradedExtent>> list_extents(SetId, ExtentId, std::size_t) override {
    co_await boost::asio::post(boost::asio::use_awaitable);  // Suspends like a network call.
    ++lists;
    co_return list();
  }
  Task<> mark_missing(std::vector<metadata::DegradedExtent>) override { co_return Unit{}; }
};

class IdleMaintenance final : public objects::Maintenance {
 public:
  jobs::Job reclaim_job() override { return {}; }
  jobs::Job sweep_job() override { return {}; }
  Task<> sweep_again(DriveIndex) override { co_return Unit{}; }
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
