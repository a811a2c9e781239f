#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "machine.h"

/// Tests which of the rows that apply reads were prefetched.
namespace firn::metadata {
namespace {

using Place = std::pair<Family, std::string>;

/// Notes where reads go.
class NotedReader : public Reader {
 public:
  NotedReader(const Reader& state, std::set<Place>& places) : state_(state), places_(places) {}
  Result<bool> get(Family family, std::string_view key, std::string& value) const override {
    places_.emplace(family, key);
    return state_.get(family, key, value);
  }
  std::unique_ptr<Cursor> scan(Family family, std::string_view from, std::string_view to) const override {
    places_.emplace(family, from);
    return state_.scan(family, from, to);
  }

 protected:
  const Reader& state_;
  std::set<Place>& places_;
};

/// Runs prefetches, and records their reads separately.
class NotedState final : public NotedReader {
 public:
  explicit NotedState(const Reader& state) : NotedReader(state, one_by_one) {}
  void read_ahead(const std::vector<Read>& reads) const override {
    const NotedReader reader(state_, ahead);
    for (const Read& read : reads) read(reader);
  }
  /// Counts the scattered rows that were not prefetched.
  std::size_t not_ahead(std::set<Family> families) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        one_by_one, [&](const Place& place) { return families.contains(place.first) && !ahead.contains(place); }));
  }

  mutable std::set<Place> one_by_one, ahead;
};

class ReadAhead : public testing::Test {
 protected:
  static constexpr std::uint64_t kObjects = 100;

  ReadAhead() {
    EXPECT_TRUE(machine_.apply(PutClusterMap{six_drives(1, 1)}));
    lease_ = machine_.apply_for<LeaseId>(RegisterGateway{Uuid{}}).value();
    bucket_ = machine_.make_bucket("bucket");
  }

  Answer apply(Operation operation) {
    Applier applier = Applier::open(machine_.state).value();
    Transaction changes(state_);
    const std::string command = encode_command({.time_ms = machine_.now_ms, .operation = std::move(operation)});
    return applier.apply(applier.progress().applied_index + 1, command, changes).value().answer;
  }

  Machine machine_;
  LeaseId lease_;
  BucketId bucket_;
  NotedState state_{machine_.state};
};

TEST_F(ReadAhead, HasAllThatTheDeletionOfManyKeysReadsOfEach) {
  DeleteObjects remove{.bucket = bucket_};
  for (std::uint64_t i = 1; i <= kObjects; ++i) {
    ASSERT_TRUE(machine_.apply(put_extent(bucket_, std::to_string(i), {lease_, i}, 1'000)));
    remove.keys.push_back({.key = std::to_string(i)});
  }
  ASSERT_TRUE(apply(remove));
  EXPECT_GT(state_.one_by_one.size(), 3 * kObjects);
  EXPECT_EQ(state_.not_ahead({Family::current, Family::extents, Family::degraded}), 0U);
}

TEST_F(ReadAhead, HasTheHoldersOfAllThatAnUploadOfManyPartsLetsGo) {
  const auto upload = machine_.apply_for<Upload>(CreateUpload{bucket_, {.key = "key"}});
  ASSERT_TRUE(upload);
  for (std::uint32_t i = 1; i <= kObjects; ++i) {
    PutPart put{.bucket = bucket_, .key = "key", .upload = upload->id};
    put.part = {.number = i, .size_bytes = 1'000, .etag = etag(i)};
    put.body = extent_body({lease_, i}, 1'000);
    ASSERT_TRUE(machine_.apply(std::move(put)));
  }
  ASSERT_TRUE(apply(AbortUpload{bucket_, "key", upload->id}));
  EXPECT_GT(state_.one_by_one.size(), kObjects);
  EXPECT_EQ(state_.not_ahead({Family::extents}), 0U);
}

TEST_F(ReadAhead, IsNotAskedForWhereOneObjectIsPutOrDeleted) {
  ASSERT_TRUE(machine_.apply(put_extent(bucket_, "key", {lease_, 1}, 1'000)));
  ASSERT_TRUE(apply(put_extent(bucket_, "key", {lease_, 2}, 1'000)));
  ASSERT_TRUE(apply(DeleteObjects{bucket_, {{.key = "key"}}}));
  EXPECT_TRUE(state_.ahead.empty());
}

}  // namespace
}  // namespace firn::metadata
