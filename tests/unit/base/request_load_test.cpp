#include "firn/base/request_load.h"

#include <gtest/gtest.h>

namespace firn {
namespace {

using namespace std::chrono_literals;

TEST(RequestLoad, ANodeIsBusyWhileItsRequestsWaitForHalfOfTheTime) {
  RequestLoad load;
  const auto start = RequestLoad::Clock::time_point() + 1h;
  EXPECT_FALSE(load.is_node_busy(start));
  load.add_wait(499ms);
  EXPECT_FALSE(load.is_node_busy(start + 1s));
  load.add_wait(300ms);
  load.add_wait(200ms);
  EXPECT_TRUE(load.is_node_busy(start + 2s));
  EXPECT_TRUE(load.is_cluster_busy(start + 2100ms));
  EXPECT_FALSE(load.is_cluster_busy(start + 3s));
}

TEST(RequestLoad, ABusyPeerCountsForTheClusterUntilItIsNoLongerHeard) {
  RequestLoad load;
  const auto start = RequestLoad::Clock::time_point() + 1h;
  load.note_busy_peer(start);
  EXPECT_FALSE(load.is_node_busy(start + 1s));
  EXPECT_TRUE(load.is_cluster_busy(start + 2s));
  EXPECT_FALSE(load.is_cluster_busy(start + 3s));
}

TEST(BackgroundPause, KeepsTheRateAndYieldsOnlyOnABusyCluster) {
  RequestLoad idle, busy;
  busy.note_busy_peer(RequestLoad::Clock::now() + 1h);
  EXPECT_EQ(background_pause(100, 100, 100ms, &idle), 900ms);
  EXPECT_EQ(background_pause(100, 100, 100ms, &busy), 900ms);
  EXPECT_EQ(background_pause(100, 100, 2s, &idle), 0s);
  EXPECT_EQ(background_pause(100, 100, 2s, nullptr), 0s);
  EXPECT_EQ(background_pause(100, 100, 2s, &busy), 4s);
  EXPECT_EQ(background_pause(100, 100, 60s, &busy), 5s);
}

}  // namespace
}  // namespace firn
