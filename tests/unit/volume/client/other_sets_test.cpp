// Writes that avoid closed drives, and bodies that move to another set.
#include <gtest/gtest.h>

#include <algorithm>

#include "fake_cluster.h"

namespace firn::volume::testing {
namespace {
namespace other_sets_test {

constexpr SetId kWithoutLast{2};
constexpr std::size_t kMiB = 1U << 20;

/// A closed set that has two shards on the first drive, and none on the last. Each drive is a node.
void add_set_without_last(FakeCluster& cluster) {
  ClusterMap map = cluster.map();
  StripeSet set = map.sets.at(kSet);
  set.id = kWithoutLast;
  set.open = false;
  set.members.back() = set.members.front();
  map.sets.emplace(set.id, set);
  ++map.version;
  cluster.install(std::move(map));
}

Task<Buffer> body_after_failure(Client& client, std::vector<std::byte> bytes) {
  client.avoid({});
  CO_TRY_LET(const auto writer, client.write(extent_id(1), bytes.size(), kBucket));
  client.avoid({DriveIndex{5}});  // After the set was chosen.
  for (ByteView rest = bytes; !rest.empty();) {
    CO_TRY_LET(const MutableBytes window, co_await writer->window());
    std::ranges::copy(rest.first(window.size()), window.begin());
    writer->advance(window.size());
    rest = rest.subspan(window.size());
  }
  if (co_await writer->finish()) co_return Errc::internal;
  co_return writer->take_body();
}

TEST(AvoidedDrives, AreLeftOutWhileASetWithoutThemExists) {
  FakeCluster cluster;
  const auto bytes = some_bytes(100'000, 1);
  cluster.client().avoid({DriveIndex{5}});
  EXPECT_EQ(cluster.put(extent_id(1), bytes)->set, kSet) << "there is no other set";
  add_set_without_last(cluster);
  const WrittenExtent written = cluster.put(extent_id(2), bytes).value();
  EXPECT_EQ(written.set, kWithoutLast);
  EXPECT_EQ(*cluster.get(written), bytes);
  cluster.client().avoid({});
  EXPECT_EQ(cluster.put(extent_id(3), bytes)->set, kSet);
}

TEST(AvoidedDrives, DoNotSendWritesToANodeThatStops) {
  FakeCluster cluster;
  add_set_without_last(cluster);
  ClusterMap map = cluster.map();
  map.drives.at(DriveIndex{0}).closing = true;
  ++map.version;
  cluster.install(std::move(map));
  cluster.client().avoid({DriveIndex{5}});
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(100'000, 1))->set, kSet);
}

TEST(NewlyFullDrive, MakesClientsRetryUntilTheLeaderHasClosedIt) {
  FakeCluster cluster({.options = {.closing_wait = std::chrono::minutes(1)}});
  cluster.drive(5).fail_appends(Errc::drive_full);
  EXPECT_EQ(cluster.put(extent_id(1), some_bytes(100'000, 1)).code(), Errc::slow_down);
  cluster.client().avoid({DriveIndex{5}});
  EXPECT_EQ(cluster.put(extent_id(2), some_bytes(100'000, 1)).code(), Errc::insufficient_storage);
}

TEST(FailedBody, IsHandedBackOnlyIfAnotherSetCanTakeIt) {
  for (const std::size_t length : {std::size_t{20'000}, kMiB - 1, kMiB + 256}) {
    FakeCluster cluster;
    const auto bytes = some_bytes(length, length);
    cluster.drive(5).fail_appends(Errc::drive_full);
    EXPECT_TRUE(cluster.run(body_after_failure(cluster.client(), bytes)).value().empty());
    add_set_without_last(cluster);
    const Buffer body = cluster.run(body_after_failure(cluster.client(), bytes)).value();
    EXPECT_TRUE(std::ranges::equal(body.view(), bytes)) << length;
  }
}

}  // namespace other_sets_test
}  // namespace
}  // namespace firn::volume::testing
