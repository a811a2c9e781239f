#include <gtest/gtest.h>

#include "test_cluster.h"

namespace firn::metadata {
namespace {

TEST(ClusterSize, ANodeKnowsAllMembersOfALargeCluster) {
  constexpr std::uint32_t kMembers = 100;
  TestCluster cluster(1);
  const auto transport = cluster.network().transport(NodeId{2});
  Node::ClusterOptions options = cluster.options;
  options.node = NodeId{2};
  options.transport = transport.get();
  for (std::uint32_t member = 1; member <= kMembers; ++member) options.voters.push_back(NodeId{member});
  for (std::uint16_t drive = 0; drive < 2; ++drive) {
    std::filesystem::create_directories(cluster.drive(2, drive));
    options.local.drives.push_back({DriveIndex{drive}, cluster.drive(2, drive)});
  }
  const auto node = Node::open_cluster(cluster.runtime(), std::move(options), {});
  ASSERT_TRUE(node) << node.error().detail;
  ASSERT_TRUE(cluster.wait_until([&] { return !(*node)->members().empty(); }));
  EXPECT_EQ((*node)->members().size(), kMembers);
}

TEST(ClusterSize, AStoppedNodeReportsNoLeaderAndNoMembers) {
  TestCluster cluster(1);
  cluster.begin(1);
  ASSERT_EQ(cluster.leader(), 1U);
  Node& node = cluster.node(1);
  node.stop();
  EXPECT_FALSE(node.is_leader());
  EXPECT_EQ(node.leader(), NodeId{});
  EXPECT_TRUE(node.members().empty());
  EXPECT_EQ(node.status().last_index, 0U);
}

}  // namespace
}  // namespace firn::metadata
