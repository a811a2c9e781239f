#include "src/guarded_write.h"

#include <gtest/gtest.h>

#include <deque>

#include "fake_metadata.h"
#include "run.h"

namespace firn::objects {
namespace {

using Keys = std::vector<std::string>;

/// Keys in `pinned` belong to an unsettled table. A release frees the key "expired".
struct GuardedWriteTest : testing::Test, test::FakeMetadata, PinReleaser {
  std::set<std::string> pinned{"expired", "live"};
  std::deque<Result<bool>> releases;
  std::vector<Wait> waits;
  Keys principals;  ///< One for each delete command.
  const GuardedWrite write{*this, this};

  Task<metadata::Committed> put_object(metadata::PutObject put) override {
    if (pinned.contains(put.key)) co_return client_error(Errc::table_unsettled, "table t");
    co_return metadata::Committed{.etag = put.body.inline_bytes};
  }

  Task<std::vector<metadata::Deleted>> delete_objects(BucketId, std::vector<metadata::DeleteObject> keys) override {
    principals.push_back(keys.front().cause.principal);
    std::vector<metadata::Deleted> results;
    for (const auto& entry : keys) {
      results.push_back({.existed = true});
      if (pinned.contains(entry.key)) results.back() = {.failure = Errc::table_unsettled};
    }
    co_return results;
  }

  Task<bool> await_release(Wait wait) override {
    waits.push_back(std::move(wait));
    const Result<bool> result = releases.at(0);
    releases.pop_front();
    if (result) pinned.erase("expired");
    co_return result;
  }
};

TEST_F(GuardedWriteTest, RepeatsAnOverwriteWithItsBodyAfterTheRelease) {
  releases = {false};
  EXPECT_EQ(test::run(write.put({.key = "expired", .body = {.inline_bytes = "new"}}))->etag, "new");
  EXPECT_EQ(waits.at(0).deadline - waits.at(0).since, std::chrono::seconds(20));
}

TEST_F(GuardedWriteTest, ReportsAPinThatOutlastsAConclusiveRelease) {
  releases = {false, true};
  const auto result = test::run(write.put({.key = "live"}));
  EXPECT_EQ(result.code(), Errc::object_pinned);
  EXPECT_EQ(result.error().message, "table t");
  EXPECT_EQ(waits.at(1).deadline, waits.at(0).deadline);
}

TEST_F(GuardedWriteTest, RepeatsOnlyThePinnedKeysOfABatch) {
  releases = {false, true};
  const auto results = *test::run(write.remove({}, {{"live"}, {"orphan"}, {"expired"}}));
  EXPECT_EQ(results.at(0).failure, Errc::object_pinned);
  EXPECT_TRUE(results.at(1).existed && results.at(2).existed);
  EXPECT_EQ(waits.at(0).keys, (Keys{"live", "expired"}));
  EXPECT_EQ(waits.at(1).keys, Keys{"live"});
}

TEST_F(GuardedWriteTest, RepeatsABatchWithItsCause) {
  releases = {false};
  ASSERT_TRUE(test::run(write.remove({}, {{.key = "orphan", .cause = {.principal = "user"}}, {"expired"}})));
  EXPECT_EQ(principals, (Keys{"user", "user"}));
}

TEST_F(GuardedWriteTest, FailsTheWholeBatchWhenTheWaitTimesOut) {
  releases = {Errc::slow_down};
  EXPECT_EQ(test::run(write.remove({}, {{"orphan"}, {"expired"}})).code(), Errc::slow_down);
}

}  // namespace
}  // namespace firn::objects
