#include "firn/cluster/membership/numbering.h"

#include <gtest/gtest.h>

namespace firn::server {
namespace {
namespace numbering_test {

NodeAddress pod(int ordinal, const std::string& domain = "a") {
  return {"firn-" + std::to_string(ordinal) + "." + domain, 9000, {}};
}

/// Pod 2 was node 3, and has returned as node 4.
Numbering regrown() {
  return {.own = NodeId{4}, .nodes = {{NodeId{1}, pod(0)}, {NodeId{2}, pod(1)}, {NodeId{4}, pod(2)}}, .map_version = 9};
}

config::Config::Cluster listed(std::vector<NodeAddress> nodes, std::uint32_t own) {
  config::Config::Cluster cluster;
  cluster.nodes = std::move(nodes);
  cluster.own = own;
  return cluster;
}

TEST(Numbering, HasTheDocumentedBytes) {
  const std::string text = encode(regrown());
  EXPECT_EQ(text.substr(0, text.find('\n')),
            R"({"cluster":"00000000000000000000000000000000","own":4,"state":0,"map_version":9,"nodes":[)"
            R"({"node":1,"host":"firn-0.a","port":9000},{"node":2,"host":"firn-1.a","port":9000},)"
            R"({"node":4,"host":"firn-2.a","port":9000}],"version":1})");
  EXPECT_EQ(decode_numbering(text).value(), regrown());
}

TEST(Numbering, IsRejectedAfterAnyChangedByte) {
  const std::string text = encode(regrown());
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string damaged = text;
    damaged[at] ^= 1;
    EXPECT_EQ(decode_numbering(damaged).code(), Errc::corrupt) << at;
  }
}

TEST(Numbering, ReplacesTheListAndThePosition) {
  auto cluster = listed({pod(0), pod(1), pod(2), pod(3)}, 3);
  ASSERT_TRUE(apply_numbering(regrown(), cluster));
  EXPECT_EQ(cluster.own, 4U);
  EXPECT_EQ(cluster.nodes, (std::vector<NodeAddress>{pod(0), pod(1), {}, pod(2)}));
}

TEST(Numbering, FollowsTheListIntoAnotherDomain) {
  auto cluster = listed({pod(0, "b"), pod(1, "b"), pod(2, "b")}, 3);
  ASSERT_TRUE(apply_numbering(regrown(), cluster));
  EXPECT_EQ(cluster.nodes, (std::vector<NodeAddress>{pod(0, "b"), pod(1, "b"), {}, pod(2, "b")}));
}

TEST(Numbering, IsRejectedOnAnotherNode) {
  auto cluster = listed({pod(0), pod(1), pod(2)}, 2);
  EXPECT_EQ(apply_numbering(regrown(), cluster).code(), Errc::invalid_argument);
  Numbering by_address{.own = NodeId{1}, .nodes = {{NodeId{1}, {"10.0.0.1", 9000, {}}}}};
  cluster = listed({{"10.0.1.1", 9000, {}}}, 1);
  EXPECT_FALSE(apply_numbering(by_address, cluster)) << "an IP address has no domain";
}

TEST(ChooseNumber, IsThePositionUnlessThatWasUsed) {
  metadata::MapRecord map;
  map.nodes.push_back({.node = NodeId{3}, .host = pod(2).host, .port = 9000, .retired = true});
  const std::vector members{NodeId{1}, NodeId{2}};
  EXPECT_EQ(choose_number(map, members, {.address = pod(3), .position = 4}, 3).value(), NodeId{4});
  EXPECT_EQ(choose_number(map, members, {.address = pod(2), .position = 3}, 3).code(), Errc::feature_level_required);
  EXPECT_EQ(choose_number(map, members, {.address = pod(2), .position = 3}, 4).value(), NodeId{4});
  map.nodes.push_back({.node = NodeId{4}, .host = pod(2).host, .port = 9000});
  EXPECT_EQ(choose_number(map, members, {.address = pod(2), .position = 3}, 4).value(), NodeId{4}) << "a retry";
  EXPECT_EQ(choose_number(map, members, {.address = pod(3), .position = 4}, 4).value(), NodeId{5});
  EXPECT_EQ(last_retired_at(map, pod(2)), NodeId{3});
}

}  // namespace numbering_test
}  // namespace
}  // namespace firn::server
