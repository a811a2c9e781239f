#include "firn/maintenance/unreadable_objects.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "fake_cluster.h"
#include "fake_metadata.h"

namespace firn::server {
namespace {

constexpr std::uint64_t kBytes = 100'000;

struct UnreadableObjectsOfACluster : testing::Test {
  UnreadableObjectsOfACluster() {
    lease = cluster.run(metadata.register_gateway(Uuid{})).value();
    first = cluster.run(metadata.create_bucket("first", "")).value().id;
    second = cluster.run(metadata.create_bucket("second", "")).value().id;
  }
  /// In the extent with this number, which the first that is put there makes.
  void put(BucketId bucket, std::string key, std::uint64_t number) {
    const ExtentId extent{lease, number};
    metadata::PutObject put;
    put.bucket = bucket;
    put.key = std::move(key);
    put.size_bytes = kBytes;
    put.body.slices.push_back({extent, SetId{1}, kBytes, 0, kBytes});
    if (made < number) put.body.extents.push_back({extent, SetId{1}, SetEpoch{1}, kBytes, 0});
    made = std::max(made, number);
    ASSERT_TRUE(cluster.run(metadata.put_object(std::move(put))));
  }
  Result<UnreadableObjects> find(std::vector<ExtentId> extents, bool closing = false) {
    return cluster.run(
        find_unreadable_objects(cluster.runtime(), metadata, std::move(extents), [closing] { return closing; }));
  }

  volume::testing::FakeCluster cluster;
  test::FakeMetadata metadata;
  LeaseId lease;
  BucketId first, second;
  std::uint64_t made = 0;
};

TEST_F(UnreadableObjectsOfACluster, AreNamedWithTheirCopiesHoweverManyOthersThereAre) {
  for (std::uint64_t number = 1; number <= 150; ++number) put(first, fmt::format("{:03}", number), number);
  put(second, "copy/of 140", 140);
  const auto found = find({{lease, 140}, {lease, 3}, {lease, 999}});
  ASSERT_TRUE(found);
  EXPECT_EQ(found->count, 3U);
  EXPECT_EQ(found->names, (std::vector<std::string>{"first/003", "first/140", "second/copy/of 140"}));
}

TEST_F(UnreadableObjectsOfACluster, AreNotLookedForWithoutAnExtentNorByAServerThatStops) {
  put(first, "key", 1);
  EXPECT_EQ(find({})->count, 0U);
  EXPECT_EQ(metadata.finds, 0U);
  EXPECT_EQ(find({{lease, 1}}, true).code(), Errc::cancelled);
}

}  // namespace
}  // namespace firn::server
