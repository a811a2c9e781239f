#include "query/unreadable.h"

#include <gtest/gtest.h>

#include "machine.h"

namespace firn::metadata {
namespace {

using Counts = std::pair<std::uint64_t, std::uint64_t>;  // Unreadable, and lost.
constexpr std::uint64_t kBytes = 100'000;

class UnreadableObjects : public testing::Test {
 protected:
  UnreadableObjects() {
    EXPECT_TRUE(machine_.apply(PutClusterMap{six_drives(1, 1)}));
    lease_ = machine_.apply_for<LeaseId>(RegisterGateway{Uuid{}}).value();
    bucket_ = machine_.make_bucket("bucket");
  }

  /// Writes an object of these new extents.
  void put(const std::string& key, std::initializer_list<std::uint64_t> counters) {
    PutObject put = put_extent(bucket_, key, {lease_, *counters.begin()}, kBytes);
    for (const auto* counter = counters.begin() + 1; counter != counters.end(); ++counter) {
      const BodyRef more = extent_body({lease_, *counter}, kBytes);
      put.body.extents.push_back(more.extents.front());
      put.body.slices.push_back(more.slices.front());
      put.size_bytes += kBytes;
    }
    ASSERT_TRUE(machine_.apply(std::move(put)));
  }
  void copy(const std::string& key, std::uint64_t counter) {
    PutObject put = put_extent(bucket_, key, {lease_, counter}, kBytes);
    put.body.extents.clear();
    ASSERT_TRUE(machine_.apply(std::move(put)));
  }
  void miss(std::uint64_t counter, std::uint32_t shards) {
    const std::vector<DegradedExtent> list(1, {.extent = {lease_, counter}, .missing = shards});
    ASSERT_TRUE(machine_.apply(MarkMissing{list}));
  }
  void mark_out(std::initializer_list<std::size_t> drives) {
    ++version_;
    MapRecord map = six_drives(version_, version_);
    for (const std::size_t drive : drives) map.drives[drive].out = true;
    ASSERT_TRUE(machine_.apply(PutClusterMap{map}));
  }
  Counts counts() const {
    const UnreadableCount count = query::count_unreadable(machine_.state).value();
    return {count.objects, count.lost};
  }

  Machine machine_;
  LeaseId lease_;
  BucketId bucket_;
  std::uint32_t version_ = 1;
};

TEST_F(UnreadableObjects, NeedMoreMissingShardsThanParity) {
  put("key", {1});
  miss(1, 0b011);
  EXPECT_EQ(counts(), Counts(0, 0));
  miss(1, 0b100);
  EXPECT_EQ(counts(), Counts(1, 1));
  put("key", {2});
  EXPECT_EQ(counts(), Counts(0, 0));
}

TEST_F(UnreadableObjects, CountOnceEachWhateverExtentsTheyShare) {
  put("two extents", {1, 2});
  copy("copy", 1);
  miss(1, 0b111);
  miss(2, 0b111);
  EXPECT_EQ(counts(), Counts(2, 2));
}

TEST_F(UnreadableObjects, IncludeThoseThatNeedADriveThatIsOut) {
  put("healthy", {1});
  put("degraded", {2});
  put("lost", {3});
  miss(2, 0b000011);
  miss(3, 0b000111);
  mark_out({0});
  EXPECT_EQ(counts(), Counts(1, 1)) << "that drive's shard was missing already";
  mark_out({5});
  EXPECT_EQ(counts(), Counts(2, 1));
  mark_out({3, 4, 5});
  EXPECT_EQ(counts(), Counts(3, 1));
  mark_out({});
  EXPECT_EQ(counts(), Counts(1, 1));
}

TEST_F(UnreadableObjects, AreALowerBoundPastTheMemoryLimit) {
  for (const std::uint64_t counter : {1, 2, 3}) {
    put(std::to_string(counter), {counter});
    miss(counter, 0b111);
  }
  EXPECT_FALSE(query::count_unreadable(machine_.state, 3)->more);
  const UnreadableCount count = query::count_unreadable(machine_.state, 2).value();
  EXPECT_TRUE(count.more);
  EXPECT_EQ(count.objects, 2U);
}

}  // namespace
}  // namespace firn::metadata
