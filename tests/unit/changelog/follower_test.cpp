#include <gmock/gmock.h>

#include "fake_volumes.h"
#include "firn/base/metrics.h"
#include "firn/changelog/trim_job.h"
#include "firn/objects/store.h"
#include "history.h"
#include "run.h"
#include "trim_limits.h"

namespace firn::metadata {
namespace {

using namespace std::chrono_literals;
using changelog::Space;
using State = Versioning::State;
using testing::HasSubstr;

constexpr std::uint64_t kMiB = 1 << 20, kGiB = 1 << 30;

class Follower : public History {
 protected:
  static constexpr std::uint32_t kPageRows = 8;
  static constexpr int kRoundsMax = 2000;

  Result<bool> follow() { return test::run(changelog::follow(client, consumer, mirror, kPageRows)); }
  void follow_to_the_head() {
    client.before = nullptr;
    mirror.while_busy = nullptr;
    while (follow().value()) continue;
  }
  /// A new bucket with null versions, and with more versions of some keys than a page takes.
  void fill(std::uint64_t seed) {
    random.seed(seed);
    new_bucket();
    for (int i = 0; i < 60; ++i) change_at_random(30);
    if (seed % 3 != 0) set_versioning(State::enabled);
    for (int i = 0; i < 150; ++i) change_at_random(i % 2 == 0 ? 30 : 3);
    if (seed % 3 == 2) set_versioning(State::suspended);
    mirror.contents.clear();
    consumer = add("site", true, true);
  }
  void write() { change_at_random(random() % 2 == 0 ? 30 : 3); }

  Mirror mirror{*this};
  Consumer consumer;
};

TEST_F(Follower, AScanEndsUnderContinuousWritesAndEqualsTheBucket) {
  mirror.reads_bytes = true;
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    fill(seed);
    // No read of the follower ever finds the log as its last one left it.
    client.before = [&](const std::any&) {
      return put("k" + std::to_string(random() % 30), etag(random())), Result<>();
    };
    mirror.while_busy = [&] { write(), trim(); };
    for (int round = 0; consumer.scanning; ++round) {
      ASSERT_LT(round, kRoundsMax);
      const std::size_t pages = mirror.page_positions.size();
      ASSERT_TRUE(follow());
      ASSERT_TRUE(mirror.page_positions.size() == pages || mirror.page_positions.back() == consumer.cursor);
    }
    follow_to_the_head();
    ASSERT_EQ(mirror.contents, contents());
  }
}

TEST_F(Follower, AScanResumesAfterInterruptionsAndStartsAgainWhenLost) {
  mirror.strict = false;
  int interruptions = 0, losses = 0;
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    fill(seed);
    client.before = [&](const std::any&) -> Result<> {
      if (random() % 2 == 0) write();
      if (random() % 60 == 0 && trim(UINT64_MAX).lost_consumers > 0) ++losses;
      return random() % 8 == 0 ? Result<>(Errc::durability_unavailable) : Result<>();
    };
    for (int round = 0; consumer.scanning || consumer.lost; ++round) {
      ASSERT_LT(round, kRoundsMax);
      if (follow()) continue;
      ++interruptions;
      consumer = status("site").consumer;
    }
    follow_to_the_head();
    ASSERT_EQ(mirror.contents, contents());
  }
  EXPECT_GT(interruptions, 100);
  EXPECT_GT(losses, 3);
}

TEST_F(Follower, ChangesOfAKeyThatSpansPagesArriveOnlyForItsScannedVersions) {
  set_versioning(State::enabled);
  for (int i = 0; i < 20; ++i) put("k", std::to_string(i));
  const auto all = versions();
  consumer = add("site", false, true);
  ASSERT_TRUE(follow());
  EXPECT_EQ(status("site").consumer.scanned_versions, kPageRows);
  remove("k", all[kPageRows - 1].object.version);
  remove("k", all[kPageRows].object.version);
  put("k");
  follow_to_the_head();
  EXPECT_EQ(mirror.contents, contents());
  EXPECT_EQ(consumer.scanned_versions, 19U);
}

TEST_F(Follower, AnIdleConsumerWritesNothing) {
  consumer = add("c");
  const std::uint64_t index = machine.progress().applied_index;
  EXPECT_FALSE(follow().value());
  EXPECT_EQ(machine.progress().applied_index, index);
}

TEST_F(Follower, AWorkerThatWasOvertakenDoesNotRestartTheConsumer) {
  consumer = add("c");
  put("a");
  catch_up("c");
  EXPECT_EQ(follow().code(), Errc::revision_mismatch);
  trim();
  EXPECT_EQ(follow().code(), Errc::revision_mismatch);
  EXPECT_FALSE(status("c").consumer.scanning);
}

/// Runs the job's steps by hand, on the clock of the state.
class TrimJob : public History, Clock, jobs::Run {
 protected:
  /// Steps until the job rests.
  void run_job() {
    while (test::run(job_.step(*this)).value().kind == jobs::Outcome::Kind::more) first_ = false;
    first_ = false;
  }
  void pass(std::chrono::milliseconds time) { machine.now_ms += time.count(); }
  bool is_lost(const std::string& name) { return status(name).consumer.lost; }

  Space space{.drives = {{100 * kGiB, 50 * kGiB}}};

 private:
  UnixMs now_unix_ms() const override { return machine.now_ms; }
  std::chrono::steady_clock::time_point steady_now() const override {
    return std::chrono::steady_clock::time_point(std::chrono::milliseconds(machine.now_ms));
  }
  const jobs::Context& context() const override { return context_; }
  GroupId group() const override { return {}; }
  bool first() const override { return first_; }
  const EntryFence& fence() const override { return fence_; }
  bool stopping() const override { return false; }
  boost::asio::awaitable<void> pause(std::chrono::milliseconds) override { co_return; }
  void set_progress(jobs::Progress) override {}
  Task<Space> measure() { co_return space; }

  Runtime runtime_{1};
  test::FakeVolumes volumes_;
  objects::Store store_{client, volumes_, {}};
  jobs::Context context_{runtime_, client, volumes_, store_, *this};
  EntryFence fence_;
  bool first_ = true;
  jobs::Job job_ = changelog::trim_job(24h, [this] { return measure(); });
};

TEST_F(TrimJob, TrimsAndThenWritesNothingWhileNoCursorMoves) {
  add("fast");
  add("stuck");
  put("a");
  catch_up("stuck");
  put("b");
  catch_up("fast");
  run_job();
  EXPECT_THAT(metrics().text(), HasSubstr("firn_change_log_rows{group=\"0\"} 1\n"));
  std::uint64_t index = machine.progress().applied_index;
  run_job();
  EXPECT_EQ(machine.progress().applied_index, index);

  catch_up("stuck");
  run_job();
  EXPECT_TRUE(read(ListChangeLogs{}).value().rows.empty());
  index = machine.progress().applied_index;
  run_job();
  EXPECT_EQ(machine.progress().applied_index, index);
}

TEST_F(TrimJob, LosesOnlyConsumersWhoseBacklogIsTooOldAndNotRightAfterAStart) {
  Counter& losses = metrics().counter("firn_change_log_consumers_lost_total", "", {{"group", "0"}});
  const std::uint64_t losses_before = losses.value();
  add("old");
  put("a");
  add("recent");
  pass(25h);
  put("b");
  run_job();
  EXPECT_FALSE(is_lost("old"));
  pass(5min);
  run_job();
  EXPECT_TRUE(is_lost("old"));
  EXPECT_FALSE(is_lost("recent"));
  EXPECT_EQ(losses.value(), losses_before + 1);
  EXPECT_THAT(metrics().text(), HasSubstr("firn_change_log_lost_consumers{group=\"0\"} 1\n"));
}

TEST_F(TrimJob, LosesTheSlowestHolderBeyondATenthOfTheCapacityOrTheFreeSpace) {
  add("events");
  add("slow", true);
  const ExtentId first = put_large("a", 6 * kGiB);
  const ExtentId second = put_large("a", 6 * kGiB);
  add("faster", true);
  run_job();
  EXPECT_FALSE(is_lost("slow"));

  remove("a");
  run_job();
  EXPECT_TRUE(is_lost("slow") && is_freed(first));
  EXPECT_FALSE(is_lost("faster") || is_freed(second));

  space.drives[0].free_bytes = kGiB;
  run_job();
  EXPECT_TRUE(is_lost("faster") && is_freed(second));
  EXPECT_FALSE(is_lost("events"));
}

TEST_F(TrimJob, OnAFullMetadataDriveLosesALargeBacklogButNoSmallOne) {
  space.metadata_full = true;
  add("small");
  put("a");
  const BucketId small = bucket;
  new_bucket();
  add("large");
  const EntryChange entry{EntryChange::Action::put, "kind", "", std::string(kEntryValueBytesMax, 'x')};
  for (int i = 0; i < 260; ++i) ASSERT_TRUE(execute(ChangeEntries{.scope = bucket, .changes = {entry}}));
  run_job();
  EXPECT_TRUE(is_lost("large"));
  bucket = small;
  EXPECT_FALSE(is_lost("small"));
}

TEST(TrimLimits, RowsGoByTheSmallestDriveAndHeldBytesByAll) {
  const auto limits = changelog::trim_limits({.drives = {{100 * kGiB, 90 * kGiB}, {300 * kGiB, 90 * kGiB}}}, 2);
  EXPECT_EQ(limits.row_bytes, 5 * kGiB);
  EXPECT_EQ(limits.held_bytes, 20 * kGiB);
  EXPECT_EQ(changelog::trim_limits({.drives = {{100 * kGiB, 0}}}, 1).held_bytes, 64 * kMiB);
  EXPECT_EQ(changelog::trim_limits({.metadata_full = true}, 1).held_bytes, 4 * kMiB);
  EXPECT_EQ(changelog::trim_limits({}, 1).held_bytes, UINT64_MAX);
}

}  // namespace
}  // namespace firn::metadata
