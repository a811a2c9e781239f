#include "firn/cluster/rebalance/codings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "firn/cluster/rebalance/growth.h"
#include "growing_cluster.h"

namespace firn::server {
namespace {

constexpr erasure::Shape kWideCoding{8, 3};

template <class Changes>
Map changed_at_newest_level(const Map& map, Changes changes) {
  MapChange change(map, metadata::kFeatureLevel);
  changes(change);
  return change.finish().value_or(map);
}

Map recoded(const Map& map, erasure::Shape shape) {
  return changed_at_newest_level(map, [shape](MapChange& change) { change.set_coding(shape); });
}

Map with_nodes_out(const Map& map, const std::set<std::uint32_t>& nodes) {
  return changed_at_newest_level(map, [&](MapChange& change) {
    for (const auto& drive : map.drives) {
      if (nodes.contains(node_of(drive.domain).value)) change.put_out(drive.index);
    }
  });
}

std::set<std::pair<int, int>> open_codings(const Map& map) {
  std::set<std::pair<int, int>> codings;
  for (const auto& set : map.sets) {
    if (set.open) codings.emplace(set.data_shards, set.parity_shards);
  }
  return codings;
}

std::string why_not_recoded(const Map& map, erasure::Shape shape, bool force = false) {
  const auto checked = check_coding_change(map, {shape, force, metadata::kFeatureLevel});
  return checked ? "" : checked.error().message;
}

TEST(Codings, OnlyTheNewCodingIsOpenAndAReturnReusesItsSets) {
  const Map before = cluster_of(12, 2), after = recoded(before, kWideCoding);
  EXPECT_THAT(open_codings(after), testing::ElementsAre(std::pair(8, 3)));
  EXPECT_EQ(after.sets.size(), 2 * before.sets.size());
  EXPECT_EQ(growth_progress(after).waiting, 0U);
  const Map back = recoded(after, kShape);
  EXPECT_THAT(open_codings(back), testing::ElementsAre(std::pair(4, 2)));
  EXPECT_EQ(back.sets.size(), after.sets.size());
}

TEST(Codings, AnOutageDoesNotReopenTheEarlierCoding) {
  const Map map = with_nodes_out(recoded(cluster_of(4, 4), kWideCoding), {4});
  EXPECT_THAT(open_codings(map), testing::ElementsAre(std::pair(4, 4)));
  for (const auto& [id, set] : to_cluster_map(map).sets) EXPECT_EQ(set.superseded, set.shape == kShape);
}

TEST(Codings, TemporarySetsOfAnEarlierCodingAreNotAtRiskForEver) {
  constexpr erasure::Shape kForTwoZones{2, 2};
  const Map zoned = in_zones(cluster_of(4, 2), "aabb");
  const Map whole_again = changed_at_newest_level(with_nodes_out(zoned, {4}), [&zoned](MapChange& change) {
    for (const auto& drive : zoned.drives) {
      if (node_of(drive.domain) == NodeId{4}) change.put_in(drive.index);
    }
  });
  const Map map = recoded(whole_again, kForTwoZones);
  ASSERT_TRUE(std::ranges::any_of(map.sets, [](const auto& set) { return set.stopgap && shape_of(set) == kShape; }));
  EXPECT_EQ(growth_progress(map).sets_in_a_zone, 0U);
  EXPECT_EQ(growth_progress(with_node(map, 5, 2)).sets_in_a_zone, 0U) << "a node without a zone adds no zone";
}

TEST(Codings, AGrowingClusterGetsMoreSetsOfTheCurrentCoding) {
  Map map = recoded(cluster_of(8, 2), kWideCoding);
  EXPECT_EQ(missing_sets(map), 0U);
  map = with_node(map, 9, 2);
  EXPECT_EQ(missing_sets(map), 8U);
}

TEST(Codings, ToleranceFollowsTheLayout) {
  EXPECT_EQ(data_tolerance(cluster_of(4, 1), kShape), (Tolerance{1, 1, 0}));
  EXPECT_EQ(data_tolerance(cluster_of(4, 2), kShape), (Tolerance{2, 1, 0}));
  EXPECT_EQ(data_tolerance(cluster_of(12, 2), kWideCoding), (Tolerance{3, 3, 0}));
  EXPECT_EQ(metadata_tolerance(cluster_of(4, 1)), (Tolerance{1, 1, 0}));
  EXPECT_EQ(metadata_tolerance(cluster_of(4, 4)), (Tolerance{3, 1, 0}));
  EXPECT_EQ(metadata_tolerance(cluster_of(12, 1)), (Tolerance{2, 2, 0}));
  EXPECT_EQ(metadata_tolerance(cluster_of(5, 2)), (Tolerance{5, 2, 0}));
}

TEST(Codings, AChangeThatLosesSomethingIsRejected) {
  using testing::HasSubstr;
  Map map = cluster_of(12, 2);
  EXPECT_EQ(why_not_recoded(map, kWideCoding), "");
  EXPECT_EQ(check_coding_change(map, {kWideCoding, true, 4}).code(), Errc::feature_level_required);
  EXPECT_THAT(why_not_recoded(map, {12, 1}, true), HasSubstr("needs 13 nodes"));
  EXPECT_THAT(why_not_recoded(map, {8, 1}), HasSubstr("1 drive failure instead of 2"));
  EXPECT_EQ(why_not_recoded(map, {8, 1}, true), "");
  EXPECT_THAT(why_not_recoded(cluster_of(12, 1), kWideCoding, true), HasSubstr("their metadata only 2"));
  EXPECT_THAT(why_not_recoded(with_nodes_out(map, {3}), kWideCoding, true), HasSubstr("drive 5 is not"));
  for (auto& drive : map.drives) drive.zone = "zone-" + std::to_string(node_of(drive.domain).value % 3);
  EXPECT_THAT(why_not_recoded(map, kWideCoding), HasSubstr("0 zone failures instead of 1"));
  map.drives.front().domain.append(2 << 20, ' ');
  EXPECT_THAT(why_not_recoded(map, kWideCoding, true), HasSubstr("no room"));
}

TEST(Codings, ADrainLeavesEnoughNodesForEveryCoding) {
  const Map map = cluster_of(4, 4);
  const auto last_node = drives_of_node(map, NodeId{4});
  EXPECT_TRUE(check_leaving(map, last_node));
  EXPECT_FALSE(check_leaving(recoded(recoded(map, kWideCoding), kShape), last_node));
}

TEST(MetadataDrives, GiveUpTheirShardsAndGetNoneInAnOutage) {
  const Map before = cluster_of(4, 3);
  const DriveIndex flash{2};
  const auto give_role = [flash](MapChange& change) { change.set_for_metadata(flash, true); };
  EXPECT_FALSE(find_drive(changed(before, give_role), flash)->for_metadata) << "not below feature level 5";
  const Map map = changed_at_newest_level(before, give_role);
  EXPECT_EQ(growth_progress(map).to_go.at(flash), places_on(map, flash));
  EXPECT_FALSE(growth_progress(map).to_come.contains(flash));
  for (const auto& set : with_nodes_out(map, {4}).sets) {
    EXPECT_TRUE(!set.stopgap || std::ranges::count(set.members, flash) == 0);
  }
}

}  // namespace
}  // namespace firn::server
