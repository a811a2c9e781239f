#include "firn/cluster/rebalance/leaving.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "fake_cluster.h"
#include "fake_metadata.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {
namespace leaving_test {

/// Records maps, each some turns of the loop after it was asked to.
class SlowMetadata final : public test::FakeMetadata {
 public:
  Task<> put_cluster_map(metadata::MapRecord map) override {
    for (int turn = 0; turn < 3; ++turn) {
      co_await boost::asio::post(co_await boost::asio::this_coro::executor, boost::asio::use_awaitable);
    }
    recorded = std::move(map);
    co_return Unit{};
  }
  Task<std::vector<metadata::DegradedExtent>> list_degraded(ExtentId, std::size_t) override { co_return degraded; }
  metadata::MapRecord recorded;
  std::vector<metadata::DegradedExtent> degraded;
};

metadata::MapRecord map_of(std::uint32_t nodes) {
  std::vector<metadata::DriveRecord> drives;
  for (std::uint16_t i = 0; i < 2 * nodes; ++i) {
    Uuid uuid;
    uuid.bytes.fill(static_cast<std::uint8_t>(i + 1));
    drives.push_back({DriveIndex{i}, uuid, domain_of(NodeId{1U + i / 2U}), false});
  }
  return first_map(Uuid{}, std::move(drives), {4, 2});
}

struct LeavingNodes : testing::Test {
  LeavingNodes() {
    EXPECT_TRUE(cluster.run(keeper.start(map_of(4), [](MapChange&) {})));
  }
  ~LeavingNodes() override { cluster.run(stop()).value(); }
  Task<> stop() {
    co_await keeper.stop();
    co_return Unit{};
  }
  std::future<Result<>> start_to_drain(std::uint32_t node, bool undo = false) {
    return cluster.start(drain(keeper, {.drives = {}, .node = NodeId{node}}, undo));
  }

  volume::testing::FakeCluster cluster;
  SlowMetadata metadata;
  MapKeeper keeper{{.runtime = cluster.runtime(),
                    .metadata = metadata,
                    .volumes = cluster.client(),
                    .drive = [](DriveIndex) { return nullptr; },
                    .drive_lost = [](DriveIndex) -> boost::asio::awaitable<void> { co_return; }}};
};

TEST_F(LeavingNodes, AreRefusedWhereTooFewWouldStay) {
  EXPECT_TRUE(start_to_drain(1).get());
  EXPECT_EQ(start_to_drain(2).get().code(), Errc::invalid_request);
  EXPECT_TRUE(start_to_drain(1, true).get());
  EXPECT_TRUE(start_to_drain(2).get());
}

TEST_F(LeavingNodes, AreRefusedAlsoWhenTwoAskAtOnce) {
  auto first = start_to_drain(1);
  auto second = start_to_drain(2);
  const bool first_leaves = first.get().has_value();
  EXPECT_NE(first_leaves, second.get().has_value());
  EXPECT_EQ(find_drive(metadata.recorded, DriveIndex{0})->leaving, first_leaves);
  EXPECT_EQ(find_drive(metadata.recorded, DriveIndex{2})->leaving, !first_leaves);
}

TEST_F(LeavingNodes, AreRetiredOnceNoObjectLacksAShardThatOnlyTheyMayHave) {
  ASSERT_TRUE(cluster.run(keeper.change([](MapChange& change) {
    change.add_node({.node = NodeId{5}, .host = "host", .port = 9000}, 1);
    change.set_node_leaving(NodeId{5}, true);
  })));
  const auto start_to_retire = [this](bool accept_loss) {
    return cluster.start(retire(metadata, keeper, {.drives = {}, .node = NodeId{5}, .accept_loss = accept_loss}));
  };
  const auto is_there = [this] { return find_drive(metadata.recorded, DriveIndex{8}) != nullptr; };
  metadata.degraded.push_back({.extent = {LeaseId{1}, 1}, .set = SetId{1}, .missing = 0b000111});
  EXPECT_EQ(start_to_retire(false).get().code(), Errc::invalid_request);
  EXPECT_TRUE(is_there());
  EXPECT_TRUE(start_to_retire(true).get());
  EXPECT_FALSE(is_there());
}

/// One set, whose extents have no end.
class EndlessMetadata final : public test::FakeMetadata {
 public:
  Task<metadata::MapRecord> cluster_map() override { co_return first_map(Uuid{}, std::vector<Uuid>(6), {4, 2}); }
  Task<std::vector<metadata::DegradedExtent>> list_extents(SetId, ExtentId, std::size_t limit) override {
    ++pages;
    co_return std::vector<metadata::DegradedExtent>(limit);
  }
  Task<> mark_missing(std::vector<metadata::DegradedExtent>) override { co_return Unit{}; }
  int pages = 0;
};

TEST(WhatAReplacementOwes, IsListedNoFurtherOnceTheServerStops) {
  volume::testing::FakeCluster cluster;
  EndlessMetadata metadata;
  const auto settled = cluster.run(settle_replacement(metadata, DriveIndex{2}, [&] { return metadata.pages == 3; }));
  EXPECT_EQ(settled.code(), Errc::cancelled);
  EXPECT_EQ(metadata.pages, 3);
}

TEST(RetiredDrives, LeaveTheirNodeOneThatKeepsItsMetadata) {
  Hello node;
  node.node = NodeId{2};
  for (std::uint16_t i = 2; i < 5; ++i) node.drives.push_back({.index = DriveIndex{i}, .uuid = {}, .well = true});
  node.drives[2].keeps_metadata = false;
  EXPECT_TRUE(check_metadata_stays({node}, {DriveIndex{2}}));
  EXPECT_TRUE(check_metadata_stays({node}, {DriveIndex{4}}));
  EXPECT_EQ(check_metadata_stays({node}, {DriveIndex{2}, DriveIndex{3}}).code(), Errc::invalid_request);
}

}  // namespace leaving_test
}  // namespace
}  // namespace firn::server
