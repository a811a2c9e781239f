#include "firn/cluster/membership/liveness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firn/placement/map_change.h"

namespace firn::server {
namespace {
namespace liveness_test {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using namespace std::chrono_literals;

constexpr Liveness::Time kStart{1000s};
constexpr std::uint16_t kDrivesEach = 2;

Uuid uuid_of(std::uint16_t drive) {
  Uuid uuid;
  uuid.bytes.fill(static_cast<std::uint8_t>(drive + 1));
  return uuid;
}

metadata::MapRecord map_of(std::uint32_t nodes) {
  metadata::MapRecord map;
  for (std::uint16_t drive = 0; drive < nodes * kDrivesEach; ++drive) {
    map.drives.push_back({DriveIndex{drive}, uuid_of(drive), domain_of(NodeId{drive / kDrivesEach + 1U}), false});
  }
  return map;
}

Hello serving(std::uint32_t node) {
  Hello hello{.node = NodeId{node}, .first_open_lease = LeaseId{10 + node}, .state = NodeState::serving};
  for (auto drive = static_cast<std::uint16_t>((node - 1) * kDrivesEach); drive < node * kDrivesEach; ++drive) {
    hello.drives.push_back({DriveIndex{drive}, uuid_of(drive), true});
  }
  return hello;
}

/// A new leader of `nodes` nodes, before any heartbeat.
Liveness none_heard(std::uint32_t nodes) {
  std::vector<NodeId> all;
  for (std::uint32_t node = 1; node <= nodes; ++node) all.push_back(NodeId{node});
  return {all, kStart};
}

Liveness all_heard(std::uint32_t nodes) {
  auto liveness = none_heard(nodes);
  for (std::uint32_t node = 1; node <= nodes; ++node) liveness.heard(serving(node), kStart);
  return liveness;
}

TEST(Liveness, ChangesNothingWhileAllServe) { EXPECT_TRUE(all_heard(4).changes(map_of(4), kStart + 1s).empty()); }

TEST(Liveness, PutsOutTheDrivesOfANodeThatFallsSilent) {
  auto liveness = all_heard(4);
  const auto later = kStart + Liveness::kSilenceMax;
  for (const std::uint32_t node : {1, 2, 4}) liveness.heard(serving(node), later);
  const auto changes = liveness.changes(map_of(4), later);
  EXPECT_THAT(changes.out, ElementsAre(DriveIndex{4}, DriveIndex{5}));
  EXPECT_THAT(changes.in, IsEmpty());
}

TEST(Liveness, HasANodeRepairWhatItsDrivesLackWhileItReachesAllThatAreWell) {
  auto liveness = all_heard(3);
  EXPECT_FALSE(liveness.repairs(NodeId{2}, kStart)) << "as releases that say nothing of it";
  auto hello = serving(2);
  hello.repairing_bytes_per_second = 0;
  liveness.heard(hello, kStart);
  EXPECT_TRUE(liveness.repairs(NodeId{2}, kStart));
  hello.unreached = {NodeId{3}};
  liveness.heard(hello, kStart);
  EXPECT_FALSE(liveness.repairs(NodeId{2}, kStart));
  const auto later = kStart + Liveness::kSilenceMax;  // Node 3 has gone silent.
  liveness.heard(hello, later);
  EXPECT_TRUE(liveness.repairs(NodeId{2}, later));
}

TEST(Liveness, RecordsHowLargeADriveIsWithTheChangeThatPutsItIn) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  map.drives[4].out = true;
  auto hello = serving(3);
  hello.drives[0].capacity_bytes = 4ULL << 40;
  hello.drives[1].capacity_bytes = 0;  // Not reported.
  liveness.heard(hello, kStart);
  const auto changes = liveness.changes(map, kStart);
  EXPECT_THAT(changes.in, ElementsAre(DriveIndex{4}));
  EXPECT_THAT(changes.capacities, ElementsAre(std::pair(DriveIndex{4}, 4ULL << 40)));
  map.drives[4].out = false;
  map.drives[4].capacity_bytes = 4ULL << 40;
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
  hello.drives[0].capacity_bytes = 0;
  liveness.heard(hello, kStart);
  EXPECT_TRUE(liveness.changes(map, kStart).empty()) << "what is known stays";
}

TEST(Liveness, RecordsTheGrowthOfRunningDrivesOnlyAfterAllHaveGrown) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  for (auto& drive : map.drives) drive.capacity_bytes = 1ULL << 40;
  const auto resized_at = [&](Liveness::Time time, std::uint32_t grown_nodes) {
    for (std::uint32_t node = 1; node <= 4; ++node) {
      Hello hello = serving(node);
      for (auto& drive : hello.drives) drive.capacity_bytes = (node <= grown_nodes ? 2ULL : 1ULL) << 40;
      liveness.heard(hello, time);
    }
    return liveness.changes(map, time).capacities.size();
  };
  EXPECT_EQ(resized_at(kStart, 0), 0U);
  EXPECT_EQ(resized_at(kStart + 1s, 1), 0U);
  EXPECT_EQ(resized_at(kStart + 8min, 4), 0U);
  EXPECT_EQ(resized_at(kStart + 17min, 4), 0U);
  EXPECT_EQ(resized_at(kStart + 18min, 4), 8U);
}

Hello standing_in(std::uint32_t node, const std::string& zone) {
  auto hello = serving(node);
  hello.zone = zone;
  return hello;
}

TEST(Liveness, TellsWhereNodesStandOnceAllHaveSaidIt) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  for (const std::uint32_t node : {1, 2, 3}) liveness.heard(standing_in(node, "a"), kStart);
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
  liveness.heard(standing_in(4, "b"), kStart);
  const auto in = [](std::uint32_t node, std::string zone) { return std::pair(NodeId{node}, std::move(zone)); };
  EXPECT_THAT(liveness.changes(map, kStart).zones, ElementsAre(in(1, "a"), in(2, "a"), in(3, "a"), in(4, "b")));
  for (auto& drive : map.drives) drive.zone = "a";
  EXPECT_THAT(liveness.changes(map, kStart).zones, ElementsAre(in(4, "b")));
  liveness.heard(serving(4), kStart);
  EXPECT_TRUE(liveness.changes(map, kStart).empty()) << "what is known stays";
}

TEST(Liveness, WaitsForNoNodeThatIsGone) {
  auto liveness = all_heard(4);
  liveness.gone(NodeId{3});
  EXPECT_THAT(liveness.changes(map_of(4), kStart).out, ElementsAre(DriveIndex{4}, DriveIndex{5}));
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{11}) << "what it wrote under is still open";
  liveness.heard(serving(3), kStart);
  EXPECT_TRUE(liveness.changes(map_of(4), kStart).empty());
}

TEST(Liveness, KnowsTheFirstOpenLeaseOfEachMetadataGroup) {
  constexpr metadata::GroupId kOther{1};
  auto liveness = none_heard(2);
  for (const std::uint32_t node : {1, 2}) {
    auto hello = serving(node);
    hello.other_open_leases = {LeaseId{90 - node}};
    liveness.heard(hello, kStart);
  }
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{11});
  EXPECT_EQ(liveness.first_open_lease(kOther), LeaseId{88});
  liveness.heard(serving(1), kStart);
  EXPECT_EQ(liveness.first_open_lease(kOther), LeaseId{0}) << "nothing is known of node 1's";
}

TEST(Liveness, PutsOutTheDrivesOfANodeThatLeavesThoughItServes) {
  auto liveness = all_heard(4);
  auto leaving = serving(3);
  leaving.state = NodeState::leaving;
  liveness.heard(leaving, kStart);
  auto map = map_of(4);
  EXPECT_THAT(liveness.changes(map, kStart).out, ElementsAre(DriveIndex{4}, DriveIndex{5}));
  map.drives[4].out = map.drives[5].out = true;
  EXPECT_TRUE(liveness.changes(map, kStart).empty()) << "they stay out for as long as it answers";
}

Hello about_to_stop(std::uint32_t node) {
  auto hello = serving(node);
  hello.state = NodeState::closing;
  return hello;
}

TEST(Liveness, ClosesTheDrivesOfANodeThatIsAboutToStop) {
  auto liveness = all_heard(4);
  liveness.heard(about_to_stop(3), kStart);
  auto map = map_of(4);
  const auto changes = liveness.changes(map, kStart);
  EXPECT_THAT(changes.closing, ElementsAre(DriveIndex{4}, DriveIndex{5}));
  EXPECT_THAT(changes.out, IsEmpty());
  map.drives[4].closing = map.drives[5].closing = true;
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
}

TEST(Liveness, ClosesTheDrivesOfOneNodeAtATime) {
  auto liveness = all_heard(4);
  liveness.heard(about_to_stop(2), kStart);
  liveness.heard(about_to_stop(3), kStart);
  auto map = map_of(4);
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
  map.drives[4].closing = map.drives[5].closing = true;
  EXPECT_TRUE(liveness.changes(map, kStart).empty()) << "the first one's stay closed";
}

TEST(Liveness, ClosesThemThoughAnotherNodeIsGone) {
  auto liveness = all_heard(6);
  liveness.heard(about_to_stop(2), kStart);
  liveness.gone(NodeId{2});
  liveness.heard(about_to_stop(3), kStart);
  EXPECT_THAT(liveness.changes(map_of(6), kStart).closing, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, ReopensTheDrivesOfANodeThatDoesNotStop) {
  auto map = map_of(4);
  map.drives[4].closing = map.drives[5].closing = true;
  EXPECT_THAT(all_heard(4).changes(map, kStart).reopening, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, PutsOutTheDrivesOfANodeThatDiesWhileItCloses) {
  auto liveness = all_heard(4);
  liveness.heard(about_to_stop(3), kStart);
  auto map = map_of(4);
  map.drives[4].closing = map.drives[5].closing = true;
  liveness.gone(NodeId{3});
  const auto changes = liveness.changes(map, kStart);
  EXPECT_THAT(changes.out, ElementsAre(DriveIndex{4}, DriveIndex{5}));
  EXPECT_THAT(changes.reopening, IsEmpty());
}

TEST(Liveness, PutsNoDriveInWhoseNodeIsAboutToStop) {
  auto liveness = all_heard(4);
  liveness.heard(about_to_stop(3), kStart);
  auto map = map_of(4);
  map.drives[4].out = map.drives[5].out = true;
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
}

/// Node 3 is gone and its drives are out; node 2 will not reach it when it is back.
struct Return {
  Return() {
    map.drives[4].out = map.drives[5].out = true;
    liveness.gone(NodeId{3});
    other.unreached = {NodeId{3}};
  }
  Liveness liveness = all_heard(4);
  metadata::MapRecord map = map_of(4);
  Hello other = serving(2);
};

TEST(Liveness, PutsDrivesInOnceAllOthersReachTheirNode) {
  auto [liveness, map, other] = Return();
  liveness.heard(other, kStart);
  const auto back = kStart + 1s;
  liveness.heard(serving(3), back);
  EXPECT_TRUE(liveness.changes(map, back).empty());
  liveness.heard(serving(2), back);
  EXPECT_THAT(liveness.changes(map, back).in, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, WaitsNotForEverForOneThatReachesItNot) {
  auto [liveness, map, other] = Return();
  for (auto now = kStart; now < kStart + Liveness::kReachPatience; now += 500ms) {
    liveness.heard(serving(3), now);
    liveness.heard(other, now);
    EXPECT_THAT(liveness.changes(map, now).in, IsEmpty());
  }
  const auto later = kStart + Liveness::kReachPatience;
  EXPECT_THAT(liveness.changes(map, later).in, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, HasSetsProvidedForTwoThatDoNotReachEachOther) {
  auto liveness = all_heard(4);
  auto second = serving(2), third = serving(3);
  second.unreached = {NodeId{3}};
  third.unreached = {NodeId{2}};
  const auto hear = [&](Liveness::Time now) {
    for (const auto& hello : {serving(1), second, third, serving(4)}) liveness.heard(hello, now);
    return liveness.changes(map_of(4), now);
  };
  EXPECT_TRUE(hear(kStart).empty());
  EXPECT_TRUE(hear(kStart + 1s).empty()) << "a connection that was cut is there again soon";
  const auto changes = hear(kStart + Liveness::kReachPatience);
  EXPECT_THAT(changes.out, IsEmpty());
  EXPECT_THAT(changes.cut_off,
              ElementsAre(std::set{DriveIndex{2}, DriveIndex{3}}, std::set{DriveIndex{4}, DriveIndex{5}}));
  second.unreached.clear();
  third.unreached.clear();
  EXPECT_TRUE(hear(kStart + Liveness::kReachPatience + 1s).empty());
}

TEST(Liveness, LetsOneNodeLeaveAtATime) {
  auto liveness = all_heard(4);
  for (const std::uint32_t node : {2, 3}) {
    auto leaving = serving(node);
    leaving.state = NodeState::leaving;
    liveness.heard(leaving, kStart);
  }
  EXPECT_TRUE(liveness.changes(map_of(4), kStart).empty());
  liveness.heard(serving(2), kStart);
  EXPECT_THAT(liveness.changes(map_of(4), kStart).out, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, PutsThemInAgainOnceTheNodeServes) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  map.drives[4].out = map.drives[5].out = true;
  const auto later = kStart + 60s;
  for (const std::uint32_t node : {1, 2, 4}) liveness.heard(serving(node), later);
  auto starting = serving(3);
  starting.state = NodeState::inactive;
  liveness.heard(starting, later);
  EXPECT_TRUE(liveness.changes(map, later).empty()) << "it answers, but does not serve yet";
  liveness.heard(serving(3), later);
  EXPECT_THAT(liveness.changes(map, later).in, ElementsAre(DriveIndex{4}, DriveIndex{5}));
}

TEST(Liveness, GoesByWhatANodeSaysOfEachDrive) {
  auto liveness = all_heard(4);
  auto hello = serving(2);
  hello.drives[0].well = false;
  liveness.heard(hello, kStart);
  EXPECT_THAT(liveness.changes(map_of(4), kStart).out, ElementsAre(DriveIndex{2}));
  hello = serving(2);
  hello.drives.pop_back();
  liveness.heard(hello, kStart);
  EXPECT_THAT(liveness.changes(map_of(4), kStart).out, ElementsAre(DriveIndex{3}));
}

TEST(Liveness, PutsNoDriveInThatTookAnothersPlace) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  map.drives[0].uuid = uuid_of(99);
  map.drives[0].out = true;
  EXPECT_TRUE(liveness.changes(map, kStart).empty());
}

TEST(Liveness, NamesADriveOnceInWhosePlaceAnotherStays) {
  auto liveness = all_heard(4);
  auto map = map_of(4);
  map.drives[2].out = map.drives[4].out = true;  // The latter is only not put in yet.
  map.drives[2].uuid = uuid_of(9);
  EXPECT_THAT(liveness.new_strangers(map, kStart), IsEmpty()) << "it may be about to be replaced";
  const auto later = kStart + Liveness::kSilenceMax;
  for (const std::uint32_t node : {1, 2, 3, 4}) liveness.heard(serving(node), later);
  EXPECT_THAT(liveness.new_strangers(map, later), ElementsAre(DriveIndex{2}));
  EXPECT_THAT(liveness.new_strangers(map, later), IsEmpty());
}

TEST(Liveness, GivesEveryNodeItsTimeWhenItBeginsToLead) {
  auto liveness = none_heard(4);
  EXPECT_TRUE(liveness.changes(map_of(4), kStart + 1s).empty());
  EXPECT_EQ(liveness.changes(map_of(4), kStart + Liveness::kSilenceMax).out.size(), 8u);
}

TEST(Liveness, LeavesNodesAloneThatAreNotOnItsList) {
  auto liveness = none_heard(4);
  for (std::uint32_t node = 1; node <= 4; ++node) liveness.heard(serving(node), kStart + 60s);
  EXPECT_TRUE(liveness.changes(map_of(6), kStart + 60s).empty());
}

TEST(Liveness, SweepsNoLeaseThatAnyNodeMayWriteUnder) {
  auto liveness = all_heard(4);
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{11});
  auto hello = serving(3);
  hello.first_open_lease = LeaseId{5};
  liveness.heard(hello, kStart);
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{5});
  EXPECT_EQ(none_heard(4).first_open_lease(), LeaseId{0}) << "nothing is known of any node";
}

TEST(Liveness, SweepsPastTheLeasesOfANodeThatHasLongBeenSilent) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = all_heard(4);
  const auto later = kStart + Liveness::kLeasePatience;
  for (const std::uint32_t node : {2, 3, 4}) liveness.heard(serving(node), later);
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later - 1s), LeaseId{11}) << "it may only be restarted";
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later), LeaseId{12});
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{11});
}

TEST(Liveness, SweepsPastTheLeasesOfANodeThatItNeverHeard) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = none_heard(4);
  const auto later = kStart + Liveness::kLeasePatience;
  for (const std::uint32_t node : {2, 3, 4}) liveness.heard(serving(node), later);
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later - 1s), LeaseId{0});
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later), LeaseId{12});
}

TEST(Liveness, SweepsPastNobodysLeasesUnlessItHearsMostNodes) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = all_heard(4);
  const auto later = kStart + Liveness::kLeasePatience;
  for (const std::uint32_t node : {3, 4}) liveness.heard(serving(node), later);
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later), LeaseId{0}) << "it may have been made to go on by mistake";
}

Hello reading(std::uint32_t node, std::vector<std::uint64_t> since) {
  auto hello = serving(node);
  hello.reads_since = std::move(since);
  return hello;
}

TEST(Liveness, KnowsSinceWhenAnyNodeReads) {
  constexpr metadata::GroupId kFirst{0}, kOther{1};
  auto liveness = all_heard(3);
  EXPECT_EQ(liveness.reads_since(kFirst, kStart), metadata::kNeverFreed) << "older releases don't say it";
  liveness.heard(reading(1, {70, 9}), kStart);
  liveness.heard(reading(2, {50, metadata::kNeverFreed}), kStart);
  EXPECT_EQ(liveness.reads_since(kFirst, kStart), 50U);
  EXPECT_EQ(liveness.reads_since(kOther, kStart), 9U);
  liveness.heard(reading(2, {90, metadata::kNeverFreed}), kStart);
  EXPECT_EQ(liveness.reads_since(kFirst, kStart), 70U);
}

TEST(Liveness, KeepsForAWhileWhatIsReadThroughANodeThatIsSilent) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = none_heard(2);
  liveness.heard(reading(1, {70}), kStart + 1s);
  EXPECT_EQ(liveness.reads_since(kFirst, kStart + 1s), 0U) << "node 2 may have readers of any age";
  liveness.heard(reading(2, {50}), kStart + 1s);
  liveness.gone(NodeId{2});
  const auto later = kStart + Liveness::kReadersPatience;
  liveness.heard(reading(1, {70}), later);
  EXPECT_EQ(liveness.reads_since(kFirst, later), 50U);
  EXPECT_EQ(liveness.reads_since(kFirst, later + 1s), 70U);
}

constexpr std::uint64_t kLaterHistory = 1'800'000'000;

Hello going_on(std::uint32_t node) {
  auto hello = reading(node, {70});
  hello.history = kLaterHistory;
  return hello;
}

TEST(Liveness, HasNothingRemovedWhileANodeIsOfAnotherHistory) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = none_heard(3);
  for (const std::uint32_t node : {1, 2}) liveness.heard(going_on(node), kStart);
  liveness.heard(reading(3, {70}), kStart);
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{0});
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, kStart), LeaseId{0});
  EXPECT_EQ(liveness.reads_since(kFirst, kStart), 0U);
  EXPECT_TRUE(liveness.changes(map_of(3), kStart).empty()) << "its drives go on serving";
  liveness.heard(going_on(3), kStart);
  EXPECT_EQ(liveness.first_open_lease(), LeaseId{11});
  EXPECT_EQ(liveness.reads_since(kFirst, kStart), 70U);
}

TEST(Liveness, SweepsPastNobodysLeasesAfterARestore) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = none_heard(3);
  const auto later = kStart + Liveness::kLeasePatience;
  for (const std::uint32_t node : {1, 2}) liveness.heard(going_on(node), later);
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later), LeaseId{0}) << "node 3 may have what was not in the backup";
  liveness.heard(going_on(3), later);
  EXPECT_EQ(liveness.first_open_lease_heard(kFirst, later), LeaseId{11});
}

TEST(Liveness, HeedsTheHistoryOfANodeThatDoesNotServeUntilItIsGone) {
  constexpr metadata::GroupId kFirst{0};
  auto liveness = none_heard(2);
  const auto later = kStart + Liveness::kReadersPatience;
  auto left_out = serving(2);
  left_out.state = NodeState::inactive;
  liveness.heard(going_on(1), later);
  liveness.heard(left_out, later);
  EXPECT_EQ(liveness.reads_since(kFirst, later), 0U);
  const auto much_later = later + Liveness::kReadersPatience;
  liveness.heard(going_on(1), much_later);
  EXPECT_EQ(liveness.reads_since(kFirst, much_later), 70U);
}

}  // namespace liveness_test
}  // namespace
}  // namespace firn::server
