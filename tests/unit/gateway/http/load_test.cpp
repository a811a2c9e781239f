#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "firn/gateway/load_meters.h"
#include "firn/gateway/load_tally.h"

namespace firn::gateway::load_test {
namespace {

using namespace std::chrono_literals;
using Time = LoadMeters::Time;

/// Four nodes under one limit, with clients that send their next request as soon as the last one is admitted.
class LimitedCluster {
 public:
  explicit LimitedCluster(std::uint64_t per_second) : per_second_(per_second) {}

  void set_clients(const std::array<std::size_t, 4>& counts) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_[i].clients.resize(counts[i]);
  }

  /// The requests that each node admits.
  std::array<double, 4> run(std::chrono::seconds duration) {
    std::array<double, 4> admitted{};
    for (const Time end = now_ + duration; now_ < end; now_ += 10ms) {
      for (std::size_t i = 0; i < nodes_.size(); ++i) {
        for (auto& client : nodes_[i].clients) admitted[i] += step(nodes_[i].meters, client);
        if ((now_.time_since_epoch() + i * 100ms) % 500ms == 0ms) divide(i);
      }
    }
    return admitted;
  }

  double rate(std::chrono::seconds duration) {
    const auto admitted = run(duration);
    return (admitted[0] + admitted[1] + admitted[2] + admitted[3]) / static_cast<double>(duration.count());
  }

 private:
  struct Client {
    std::optional<LoadMeters::Claim> claim;
    Time retry;
  };
  struct Node {
    LoadMeters meters;
    std::vector<Client> clients;
  };

  int step(LoadMeters& meters, Client& client) {
    for (int admitted = 0; now_ >= client.retry; ++admitted) {
      if (!client.claim) {
        LoadMeters::Claim claim{meters.find("limit", per_second_, now_), 1};
        if (meters.reserve({&claim, 1}, 8s, now_)) client.claim = claim;
      }
      if (!client.claim) client.retry = now_ + 250ms;
      if (!client.claim || meters.remaining({&*client.claim, 1}, now_) > 0s) return admitted;
      client.claim.reset();
    }
    return 0;
  }

  void divide(std::size_t own) {
    std::vector<LoadMeters::Demands> peers;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (i != own) peers.push_back(nodes_[i].meters.demands(now_));
    }
    nodes_[own].meters.divide(peers, now_);
  }

  const std::uint64_t per_second_;
  std::array<Node, 4> nodes_;
  Time now_{1h};
};

TEST(LoadMeters, AClusterKeepsToTheLimitWhereverItsClientsAre) {
  for (const std::uint64_t limit : {1, 20, 1000}) {
    LimitedCluster cluster(limit);
    for (const auto& clients :
         std::to_array<std::array<std::size_t, 4>>({{1, 0, 0, 0}, {32, 32, 32, 32}, {0, 0, 0, 100}, {1, 60, 0, 2}})) {
      cluster.set_clients(clients);
      cluster.run(20s);
      const auto expected = static_cast<double>(limit);
      EXPECT_NEAR(cluster.rate(60s), expected, 0.07 * expected) << limit << " a second, " << clients[0] << " at node 1";
    }
  }
}

TEST(LoadMeters, AFloodAtOneNodeDoesNotShutOutAnother) {
  LimitedCluster cluster(10);
  cluster.set_clients({200, 0, 0, 0});
  cluster.run(30s);
  cluster.set_clients({200, 200, 0, 0});
  cluster.run(5s);
  const auto admitted = cluster.run(20s);
  EXPECT_GT(admitted[1], admitted[0] / 2);
}

TEST(LoadMeters, ARequestThatOneLimitRejectsUsesNoOther) {
  LoadMeters meters;
  const Time now{1h};
  std::array<LoadMeters::Claim, 2> claims{{{meters.find("group", 10, now), 1}, {meters.find("user", 1, now), 1}}};
  int queued = 0;
  for (int i = 0; i < 1000; ++i) queued += meters.reserve(claims, 8s, now) ? 1 : 0;
  EXPECT_EQ(queued, 10);  // The burst, eight seconds, and the one that follows them.
  EXPECT_EQ(meters.remaining(std::span(claims).first(1), now), 0s);
  EXPECT_EQ(meters.remaining(claims, now), 9s);
}

TEST(LoadMeters, AMeterIsDroppedOnceItIsIdleAndPaid) {
  LoadMeters meters;
  const Time now{1h};
  const LoadMeters::MeterPtr in_use = meters.find("in use", 1, now);
  meters.find("idle", 1, now);
  {
    LoadMeters::Claim debt{meters.find("in debt", 1, now), 100};
    ASSERT_TRUE(meters.reserve({&debt, 1}, 8s, now));
  }
  EXPECT_EQ(meters.demands(now + 60s).size(), 2);
  EXPECT_TRUE(meters.demands(now + 120s).contains("in use"));
  EXPECT_EQ(meters.demands(now + 120s).size(), 1);
}

TEST(LoadTally, CountsTheLastSecondsOnlyWhileItIsRead) {
  LoadTally tally;
  const Time start{1h};
  const LoadTally::Source source{.user = "etl"};
  tally.add(source, {.requests = 1}, start);
  EXPECT_TRUE(tally.read(start).rows.empty());
  for (auto passed = 0s; passed < 22s; ++passed) tally.add(source, {.requests = 1}, start + passed);
  const LoadTally::Reading reading = tally.read(start + 22s);
  EXPECT_EQ(reading.duration, 7s);
  EXPECT_EQ(reading.rows.at(source).requests, 7);
  EXPECT_TRUE(tally.read(start + 40s).rows.empty());
  tally.add(source, {.requests = 1}, start + 100s);
  EXPECT_FALSE(tally.is_watched());
}

TEST(LoadTally, SumsTheSourcesBeyondItsBound) {
  LoadTally tally;
  const Time now{1h};
  tally.read(now);
  for (std::size_t i = 0; i < 5 * LoadTally::kSourcesMax; ++i) {
    tally.add({.user = "heavy"}, {.requests = 1}, now);
    tally.add({.user = std::to_string(i)}, {.requests = 1}, now);
  }
  const LoadTally::Rows rows = tally.read(now).rows;
  EXPECT_EQ(rows.size(), LoadTally::kSourcesMax + 1);
  EXPECT_EQ(rows.at({.user = "heavy"}).requests, 5 * LoadTally::kSourcesMax);
  EXPECT_EQ(rows.at({}).requests, 4 * LoadTally::kSourcesMax + 1);
}

}  // namespace
}  // namespace firn::gateway::load_test
