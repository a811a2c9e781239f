#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <thread>

#include "fake_cluster.h"

namespace firn::volume::testing {
namespace {
namespace slow_drive_test {

constexpr std::size_t kMiB = 1U << 20;

TEST(SlowDrive, IsReadAroundWhenItNeverAnswers) {
  FakeCluster cluster;
  const auto bytes = some_bytes(6 * kMiB + 5, 1);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(1).hang_reads();
  EXPECT_EQ(*cluster.get(*written), bytes);
  EXPECT_TRUE(cluster.damaged().empty()) << "slow is not damaged";
  EXPECT_TRUE(cluster.failed_drives().empty());
}

TEST(SlowDrive, IsAskedNoMoreWhileSeveralReadsAreStuck) {
  FakeCluster cluster;
  const auto bytes = some_bytes(64U << 10, 2);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(1).hang_reads();
  for (int i = 0; i < 100; ++i) ASSERT_EQ(*cluster.get(*written), bytes);
  EXPECT_LE(cluster.drive(1).hanging_reads(), 3U);

  cluster.drive(1).release_reads();
  // The stuck reads end now; once they have, the drive is asked again.
  const std::size_t reads = cluster.drive(1).reads();
  while (cluster.drive(1).reads() == reads) ASSERT_EQ(*cluster.get(*written), bytes);
}

/// Calls `step` once in each turn of an io thread's event loop, until it returns false.
void step_each_turn(boost::asio::io_context& io, std::function<bool()> step) {
  if (step()) boost::asio::post(io, [&io, step] { step_each_turn(io, step); });
}

/// Reads the extent, and returns how many turns of the event loop that took. Unlike time, turns do not depend on the
/// machine's load: a read takes a few dozen, unless it waits for a timer.
std::size_t turns_to_read(FakeCluster& cluster, const WrittenExtent& extent, const std::vector<std::byte>& expected) {
  std::future<Result<std::vector<std::byte>>> reading;
  std::promise<std::size_t> counted;
  std::size_t turns = 0;
  const auto step = [&] {
    if (turns++ == 0) reading = cluster.start(get_parts(cluster.client(), {whole(extent)}));
    if (reading.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return true;
    counted.set_value(turns);
    return false;
  };
  boost::asio::io_context& io = cluster.runtime().io(0);
  auto result = counted.get_future();
  boost::asio::post(io, [&io, step] { step_each_turn(io, step); });
  const std::size_t total = result.get();
  EXPECT_EQ(*reading.get(), expected);
  return total;
}

/// Whether another drive is out, whose shard is rebuilt from the rest.
class ASlowDrive : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(AloneOrWithAnotherOut, ASlowDrive, ::testing::Bool());

TEST_P(ASlowDrive, IsAskedNowAndThenAndNobodyWaitsForIt) {
  FakeCluster cluster;
  FakeDrive& slow = cluster.drive(1);
  const auto bytes = some_bytes(64U << 10, 6);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  if (GetParam()) cluster.set_state(2, DriveState::out);
  // After two overdue reads, the drive counts as slow.
  slow.hang_reads();
  for (int i = 0; i < 4; ++i) ASSERT_EQ(*cluster.get(*written), bytes);
  slow.release_reads();
  while (slow.hanging_reads() > 0) std::this_thread::yield();
  // A reader that waits for the drive waits 20 ms, which is thousands of turns. The drive may be trusted again for a
  // moment, and then one reader does wait, so the best of several probes counts.
  constexpr std::size_t kTurnsMax = 200;
  std::size_t fewest = kTurnsMax;
  for (int probes = 0; probes < 10 && fewest >= kTurnsMax;) {
    slow.hang_reads();
    const std::size_t reads = slow.reads();
    const std::size_t turns = turns_to_read(cluster, *written, bytes);
    if (slow.reads() > reads) {
      fewest = std::min(fewest, turns);
      ++probes;
    }
    slow.release_reads();
  }
  EXPECT_LT(fewest, kTurnsMax);
}

TEST(SlowDrive, LosesTheRaceWithItsMemoryIntact) {
  FakeCluster cluster;
  const auto bytes = some_bytes(64U << 10, 3);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(2).hang_reads();
  ASSERT_EQ(*cluster.get(*written), bytes);
  cluster.drive(2).release_reads();  // Answers into a read whose reader is long gone.
  EXPECT_EQ(*cluster.get(*written), bytes);
}

TEST(SlowDrive, IsWaitedForWhenTooFewOthersAreLeft) {
  FakeCluster cluster;
  const auto bytes = some_bytes(64U << 10, 4);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  for (const std::size_t drive : {4U, 5U}) cluster.drive(drive).forget_all();
  cluster.drive(0).hang_reads();
  auto reading = cluster.start(get_parts(cluster.client(), {whole(*written)}));
  // Both parity drives are read, without success, before the slow drive responds.
  while (cluster.drive(5).reads() == 0) std::this_thread::yield();
  cluster.drive(0).release_reads();
  EXPECT_EQ(*reading.get(), bytes);
}

template <class T>
bool ends_before_a_drive_is_given_up(std::future<T>& work) {
  return work.wait_for(std::chrono::seconds(30)) == std::future_status::ready;
}

TEST(SlowDrive, IsReadAroundWhileStalledReadersHoldTheBudget) {
  FakeCluster cluster({.options = {.read_bytes_max = 6 * kMiB}});
  const auto bytes = some_bytes(8 * kMiB + 12'345, 7);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(2).hang_reads();
  // Its chunk is the one after those that they have taken.
  auto stalled = cluster.start(stalled_readers(cluster.client(), whole(*written), 50));
  EXPECT_TRUE(ends_before_a_drive_is_given_up(stalled));
  auto reading = cluster.start(get_parts(cluster.client(), {whole(*written)}));
  EXPECT_TRUE(ends_before_a_drive_is_given_up(reading));
  cluster.drive(2).release_reads();
  EXPECT_EQ(*reading.get(), bytes);
  EXPECT_TRUE(cluster.run(drop(*stalled.get())));
}

TEST(SlowDrive, IsNotReadAheadFromForWantOfMemoryToGoAroundIt) {
  FakeCluster cluster({.options = {.read_bytes_max = 2 * kMiB}});
  const auto bytes = some_bytes(4 * kMiB, 8);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(2).hang_reads();  // Its chunk is the first that is read ahead.
  for (int i = 0; i < 40; ++i) {
    ASSERT_EQ(*cluster.get(*written), bytes);
    // It takes three to notice. On a busy machine other drives seem slow too, and more reads go there. All 40 would
    // if the drive were not avoided.
    ASSERT_LE(cluster.drive(2).hanging_reads(), 30U);
  }
}

TEST(SlowDrive, OneOfTheOthersMayHangToo) {
  FakeCluster cluster;
  const auto bytes = some_bytes(64U << 10, 5);
  const auto written = cluster.put(extent_id(1), bytes);
  ASSERT_TRUE(written);
  cluster.drive(0).hang_reads();
  cluster.drive(4).hang_reads();
  EXPECT_EQ(*cluster.get(*written), bytes);
}

}  // namespace slow_drive_test
}  // namespace
}  // namespace firn::volume::testing
