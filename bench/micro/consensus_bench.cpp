// Measures consensus: three metadata nodes in one process, configured as in firnd, with logs and states in
// memory-backed files. Messages use the test network, so no sockets are measured.
//   consensus_bench [COMMITS]    100,000 by default
// prints one line per figure. The nodes log to standard error.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "parts.h"
#include "test_cluster.h"

namespace firn {
namespace {

constexpr std::uint32_t kNodes = 3;
constexpr int kElections = 9;
constexpr std::size_t kBodyBytes = 4 << 10;
/// The body data that a node misses: little enough to catch up from the log, and enough to need a snapshot.
constexpr std::uint64_t kMissedMib = 32, kMissedLongMib = 128;

void print(const std::string& figure, double value, const char* unit) {
  std::printf("%-72s %10.4g %s\n", figure.c_str(), value, unit);
  std::fflush(stdout);
}

using Work = boost::asio::awaitable<void>;

Work find_some(metadata::Client& client, BucketId bucket, std::uint64_t first, std::uint64_t objects) {
  for (std::uint64_t number = first; number < objects; number += kWriters) {
    const auto found = co_await client.find_object(bucket, key_of(number), false);
    if (!found) fail("find", found.error());
  }
}

Work put_bodies(metadata::Client& client, BucketId bucket, std::uint64_t first, std::uint64_t objects) {
  for (std::uint64_t number = first; number < objects; number += kWriters) {
    metadata::PutObject put{.bucket = bucket, .key = "body/" + key_of(number), .size_bytes = kBodyBytes};
    put.etag = to_hex(md5(as_bytes(put.key)));
    put.body.inline_bytes.assign(kBodyBytes, static_cast<char>(number));
    const auto done = co_await client.put_object(std::move(put));
    if (!done) fail("put", done.error());
  }
}

class Consensus {
 public:
  Consensus() : cluster_(kNodes) {
    cluster_.options = {.local = {.drive_count = 2, .losses = 1}};  // Else as a node has them by default.
    cluster_.begin(kNodes);
    leader_ = leader();
    bucket_ = value_of(cluster_.run(client().create_bucket("bench", {})), "bucket").id;
    value_of(cluster_.run(client().put_cluster_map(six_drives())), "map");
    lease_ = value_of(cluster_.run(client().register_gateway({})), "lease");
  }

  void commit(std::uint64_t count) {
    measure("commits", count, [&](std::uint64_t first) { return put_some(client(), bucket_, lease_, first, count); });
  }

  void read(std::uint64_t count) {
    for (const std::uint32_t node : {leader_, follower()}) {
      measure(node == leader_ ? "linearizable reads on the leader" : "linearizable reads on a follower", count,
              [&](std::uint64_t first) { return find_some(cluster_.client(node), bucket_, first, count); });
    }
  }

  /// The leader falls silent, as by a power cut.
  void elect() {
    std::vector<double> seconds;
    for (int round = 0; round < kElections; ++round) {
      const std::uint32_t other = follower();
      cluster_.network().cut_off(NodeId{leader_}, kNodes);
      const Stopwatch time;
      for (int tries = 0; !cluster_.run(cluster_.client(other).put_config("round", std::to_string(round))); ++tries) {
        if (tries == 10) fail("election", error(Errc::durability_unavailable, "nobody leads"));
      }
      seconds.push_back(time.seconds());
      cluster_.network().heal();
      leader_ = leader();
    }
    std::ranges::sort(seconds);
    print("from the leader's silence to the next write, median of 9", seconds[seconds.size() / 2], "s");
    print("the longest of them", seconds.back(), "s");
  }

  void catch_up(std::uint64_t mebibytes, const char* by) {
    const std::uint32_t behind = follower();
    cluster_.stop(behind);
    const std::uint64_t count = (mebibytes << 20) / kBodyBytes;
    at_once([&](std::uint64_t first) { return put_bodies(client(), bucket_, first, count); });
    const std::uint64_t last = cluster_.node(leader_).status().applied_index;
    const Stopwatch time;
    value_of(cluster_.start(behind), "start");
    if (!cluster_.wait_until([&] { return cluster_.node(behind).status().applied_index >= last; })) {
      fail("catching up", error(Errc::request_timeout, "not within a minute and a half"));
    }
    print("start of a node that missed " + std::to_string(mebibytes) + " MiB, until it has them " + by, time.seconds(),
          "s");
  }

 private:
  metadata::Client& client() { return cluster_.client(leader_); }
  std::uint32_t follower() const { return leader_ % kNodes + 1; }
  /// Once all follow it.
  std::uint32_t leader() {
    NodeId found;
    const bool agreed = cluster_.wait_until([&] {
      found = cluster_.node(1).leader();
      if (found == NodeId{} || !cluster_.node(found.value).is_leader()) return false;
      return cluster_.node(2).leader() == found && cluster_.node(3).leader() == found;
    });
    if (!agreed) fail("leader", error(Errc::durability_unavailable, "nobody leads all"));
    return found.value;
  }

  /// `work(first)` does every 256th from there on.
  void at_once(const std::function<Work(std::uint64_t)>& work) {
    std::vector<std::future<void>> tasks;
    for (std::uint64_t first = 0; first < kWriters; ++first) {
      tasks.push_back(begin_on(cluster_.runtime().io(0), work(first)));
    }
    for (auto& task : tasks) task.get();
  }

  void measure(const std::string& what, std::uint64_t count, const std::function<Work(std::uint64_t)>& work) {
    const Stopwatch time;
    const double before = cpu_seconds();
    at_once(work);
    const auto thousands = static_cast<double>(count) / 1e3;
    print(what + ", 256 at once", thousands * 1e3 / time.seconds(), "a second");
    print("CPU of 1,000 " + what + ", all nodes together", (cpu_seconds() - before) / thousands, "s");
  }

  metadata::TestCluster cluster_;
  std::uint32_t leader_ = 0;
  BucketId bucket_;
  LeaseId lease_;
};

}  // namespace
}  // namespace firn

int main(int argc, char** argv) {
  const std::uint64_t commits = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 100'000;
  if (argc > 2 || commits == 0) {
    std::fprintf(stderr, "usage: consensus_bench [COMMITS]\n");
    return 2;
  }
  firn::Consensus consensus;
  consensus.commit(commits);
  consensus.read(commits);
  consensus.elect();
  consensus.catch_up(firn::kMissedMib, "from the log");
  consensus.catch_up(firn::kMissedLongMib, "by a snapshot");
}
