#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/metrics.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/request_client.h"
#include "machine.h"
#include "server/barrier_wait.h"
#include "test_cluster.h"

namespace firn::metadata {
namespace {
namespace read_barrier_test {

std::uint64_t barrier_waits() {
  return metrics().counter("firn_metadata_read_barriers_total", "Waits for a metadata read barrier").value();
}

/// Its barriers are reached when the test says so.
struct HeldLog final : ReplicatedLog {
  void propose(std::unique_ptr<Proposal> proposal) override { proposal->fail(error(Errc::cancelled)); }
  bool reads_need_barrier() const override { return true; }
  void read_barrier(Barrier reached) override { asked.push_back(std::move(reached)); }
  Status status() const override { return {}; }

  std::vector<Barrier> asked;
};

boost::asio::awaitable<void> some_turns() {
  for (int turn = 0; turn < 10; ++turn) co_await boost::asio::post(boost::asio::use_awaitable);
}

Task<> share_and_wait(Runtime& runtime) {
  HeldLog log, other;
  std::vector<Result<>> results;
  const auto wait = [&](ReplicatedLog* second) {
    boost::asio::co_spawn(
        runtime.io(0), await_read_barrier(log, second),
        [&results](const std::exception_ptr&, Result<> result) { results.push_back(std::move(result)); });
  };
  for (int i = 0; i < 5; ++i) wait(nullptr);
  co_await some_turns();
  EXPECT_EQ(log.asked.size(), 1U);
  wait(nullptr);
  wait(&other);
  co_await some_turns();
  log.asked.at(0)({});
  co_await some_turns();
  EXPECT_EQ(results.size(), 5U) << "a barrier that was asked for before a reader came is too old for it";
  log.asked.at(1)({});
  log.asked.at(2)({});
  co_await some_turns();
  EXPECT_EQ(results.size(), 6U) << "the last one waits for both logs";
  other.asked.at(0)(error(Errc::durability_unavailable));
  co_await some_turns();
  EXPECT_EQ(results.at(6).code(), Errc::durability_unavailable);
  co_return Unit{};
}

TEST(ReadBarrier, IsSharedOnlyByThoseWhoCameBeforeItWasAskedFor) {
  Runtime runtime(1);
  runtime.start();
  EXPECT_TRUE(wait_on(runtime.io(0), share_and_wait(runtime)));
}

TEST(ReadBarrier, OneServesARequestInAnyGroupAndShowsEveryEarlierWrite) {
  TestCluster cluster(3);
  cluster.options.groups = 2;
  cluster.begin(3);
  for (const char* name : {"first", "second"}) ASSERT_TRUE(cluster.run(cluster.client(1).create_bucket(name, "")));
  cluster.network().disturb(0, std::chrono::milliseconds(5));
  for (std::uint32_t i = 0; i < 40; ++i) {
    const std::string name = i % 2 == 0 ? "first" : "second", body = std::to_string(i);
    Client &writer = cluster.client(1 + i % 3), &reader = cluster.client(1 + (i + 1) % 3);
    const BucketId bucket = cluster.run(reader.find_bucket(name)).value().id;
    const Committed written = cluster.run(writer.put_object(put_inline(bucket, "key", body))).value();
    const std::uint64_t before = barrier_waits();
    ReadToken token;
    ASSERT_TRUE(cluster.run(reader.begin_request(name, token)));
    EXPECT_EQ(cluster.run(reader.find_object_after(token, bucket, "key", true)).value().object.etag, written.etag);
    EXPECT_EQ(cluster.run(reader.list_objects({.bucket = bucket, .token = token})).value().entries.at(0).etag,
              written.etag);
    EXPECT_EQ(barrier_waits() - before, 1U);
  }
}

TEST(ReadBarrier, ATokenOfOneGroupDoesNotServeAnother) {
  TestCluster cluster(3);
  cluster.options.groups = 2;
  cluster.options.patience = std::chrono::seconds(3);
  cluster.begin(3);
  const BucketId first = cluster.run(cluster.client(1).create_bucket("first", "")).value().id;
  const BucketId second = cluster.run(cluster.client(1).create_bucket("second", "")).value().id;
  ReadToken token;
  ASSERT_TRUE(cluster.run(cluster.client(2).begin_request("first", token)));
  cluster.network().cut_off(NodeId{2}, 3);
  EXPECT_EQ(cluster.run(cluster.client(2).find_object_after(token, first, "key", false)).code(), Errc::no_such_key);
  EXPECT_EQ(cluster.run(cluster.client(2).find_object_after(token, second, "key", false)).code(),
            Errc::durability_unavailable);
}

TEST(RequestClient, TakesOneBarrierForEachGroupUntilItsTokenExpires) {
  TestCluster cluster(3);
  cluster.options.groups = 2;
  cluster.begin(3);
  const BucketId first = cluster.run(cluster.client(1).create_bucket("first", "")).value().id;
  const BucketId second = cluster.run(cluster.client(1).create_bucket("second", "")).value().id;
  const Upload upload = cluster.run(cluster.client(1).create_upload(second, {.key = "key"})).value();
  RequestClient request(cluster.client(2));
  const auto barriers_of_reads = [&](BucketId bucket) {
    const std::uint64_t before = barrier_waits();
    const bool has_upload = bucket == second;
    EXPECT_EQ(cluster.run(request.find_upload(bucket, "key", upload.id)).has_value(), has_upload);
    EXPECT_EQ(cluster.run(request.list_parts(bucket, "key", upload.id, 0, 10)).has_value(), has_upload);
    EXPECT_EQ(cluster.run(request.list_uploads({.bucket = bucket})).value().uploads.size(), has_upload ? 1U : 0U);
    EXPECT_EQ(cluster.run(request.usage(bucket)).value().uploads, has_upload ? 1U : 0U);
    EXPECT_EQ(cluster.run(request.find_object(bucket, "key", false)).code(), Errc::no_such_key);
    EXPECT_TRUE(cluster.run(request.list_objects({.bucket = bucket})));
    EXPECT_TRUE(cluster.run(request.read(GetEntry{.scope = bucket, .kind = "kind"})));
    return barrier_waits() - before;
  };
  EXPECT_EQ(barriers_of_reads(first), 1U);
  EXPECT_EQ(barriers_of_reads(second), 1U);
  EXPECT_EQ(barriers_of_reads(first), 0U);
  request.expire();
  EXPECT_EQ(barriers_of_reads(second), 1U);
  EXPECT_EQ(barriers_of_reads(first), 1U);
}

TEST(RequestClient, TakesANewBarrierAfterAnUnknownOutcome) {
  TestCluster cluster(3);
  cluster.options.patience = std::chrono::seconds(3);
  cluster.begin(3);
  const std::uint32_t follower = cluster.leader() % 3 + 1;
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.run(cluster.node(follower).raise_level()).has_value(); }));
  const BucketId bucket = cluster.run(cluster.client(follower).create_bucket("bucket", "")).value().id;
  const GetEntry query{.scope = bucket, .kind = "kind"};
  ChangeEntries command{.scope = bucket};
  command.changes.push_back({.action = EntryChange::Action::put, .kind = "kind"});
  RequestClient request(cluster.client(follower));
  ASSERT_FALSE(cluster.run(request.read(query)).value());

  cluster.network().hold_proposals(NodeId{follower}, true);
  ASSERT_EQ(cluster.run(request.execute(command)).code(), Errc::ambiguous);
  const std::uint64_t before = barrier_waits();
  EXPECT_TRUE(cluster.run(request.read(query)));
  EXPECT_EQ(barrier_waits() - before, 1U);
}

TEST(ReadBarrier, SendsNoMessageToNodesWithoutAVote) {
  TestCluster cluster(4);
  // Heartbeats are rare, so that hardly any are counted.
  cluster.options.tick = std::chrono::milliseconds(2);
  cluster.options.heartbeat_ticks = 500;
  cluster.options.election_ticks = 1001;
  cluster.options.voters_max = 3;
  cluster.begin(3);
  ASSERT_TRUE(cluster.join(4));
  ASSERT_TRUE(cluster.wait_until([&] { return cluster.run(cluster.client(4).barrier()).has_value(); }));
  const std::uint64_t before = cluster.network().sent_by(NodeId{4});
  constexpr std::uint32_t kReads = 300;
  for (std::uint32_t i = 0; i < kReads; ++i) ASSERT_TRUE(cluster.run(cluster.client(1 + i % 3).barrier()));
  // It responds to every heartbeat that it gets.
  EXPECT_LT(cluster.network().sent_by(NodeId{4}) - before, kReads / 5);
}

}  // namespace read_barrier_test
}  // namespace
}  // namespace firn::metadata
