#include <gtest/gtest.h>

#include <poll.h>

#include <string>
#include <thread>

#include "fake_metadata.h"
#include "fake_volumes.h"
#include "firn/gateway/server.h"
#include "firn/objects/store.h"
#include "http/connection.h"
#include "http/limits.h"
#include "run.h"
#include "test_client.h"
#include "test_server.h"

namespace firn::gateway {
namespace {

using namespace test;
using namespace std::chrono_literals;

TEST(Progress, RunsOutWhenNothingMoves) {
  ProgressBudget budget;
  const SteadyTime start{};
  EXPECT_EQ(budget.deadline(start), start + limits::kProgressPatience);
  budget.waited(20s, 0);
  EXPECT_EQ(budget.deadline(start), start + limits::kProgressPatience - 20s);
  budget.waited(20s, 0);
  EXPECT_EQ(budget.deadline(start), start);
}

TEST(Progress, IsEarnedBackByBytesUpToFullPatience) {
  ProgressBudget budget;
  const SteadyTime start{};
  budget.waited(10s, 4 * limits::kProgressBytesPerSecondMin);
  EXPECT_EQ(budget.deadline(start), start + limits::kProgressPatience - 6s);
  budget.waited(1s, std::uint64_t{1} << 40);
  EXPECT_EQ(budget.deadline(start), start + limits::kProgressPatience);
  for (int i = 0; i < 29; ++i) budget.waited(1s, 1);  // A byte a second is no progress.
  EXPECT_LT(budget.deadline(start), start + 2s);
}

TEST(Progress, IsAwaitedLongerOfOneThatReads) {
  ProgressBudget budget(limits::kReaderPatience);
  const SteadyTime start{};
  budget.waited(4min, 0);
  EXPECT_EQ(budget.deadline(start), start + 1min);
  budget.waited(1s, std::uint64_t{1} << 40);
  EXPECT_EQ(budget.deadline(start), start + limits::kReaderPatience);
}

int status_of(Client& client, std::string_view request) {
  client.send(request);
  const auto answer = client.receive();
  return answer ? answer->status : 0;
}

/// Clients that hold a connection and give nothing for it.
class SlowClient : public testing::Test {
 protected:
  /// Lets time pass until the server has ended the connection. The clock must run on between sweeps, since nobody
  /// outside can see when a session begins to wait.
  void expect_cut(Client& client) {
    while (!client.ended()) {
      server_.clock().advance(1s);
      server_.sweep();
    }
  }
  void let_pass(std::chrono::seconds time) {
    for (auto passed = 0s; passed < time; passed += 1s) {
      server_.clock().advance(1s);
      server_.sweep();
    }
  }

  TestServer server_;
};

TEST_F(SlowClient, IsCutWhenItNeverSaysAnything) {
  Client client(server_.port());
  expect_cut(client);
}

TEST_F(SlowClient, IsCutWhenItStopsBetweenRequests) {
  Client client(server_.port());
  client.send(get("/b/3"));
  ASSERT_TRUE(client.receive());
  let_pass(limits::kIdleDeadline / 2);
  client.send(get("/b/3"));
  ASSERT_TRUE(client.receive());  // In time, so the timeout restarts.
  expect_cut(client);
}

TEST_F(SlowClient, IsCutInTheMiddleOfItsHead) {
  Client client(server_.port());
  client.send("GET /b/3 HTTP/1.1\r\nHost: h\r\nX-Slow: ");
  expect_cut(client);
}

TEST_F(SlowClient, IsCutInTheMiddleOfItsBody) {
  Client client(server_.port());
  client.send(request_head({.method = "PUT", .path = "/b/k"}, "UNSIGNED-PAYLOAD", 1000) + "some");
  expect_cut(client);
}

TEST_F(SlowClient, IsCutSoonerWhileAnUploadWaitsForMemory) {
  Client slow(server_.port());
  ClientRequest upload{.method = "PUT", .path = "/b/k"};
  EXPECT_EQ(status_of(slow, request_head(upload.with("Expect", "100-continue"), "UNSIGNED-PAYLOAD", 1000)), 100);
  let_pass(limits::kPatienceWhenShort + 1s);
  EXPECT_FALSE(slow.ended()) << "nobody wants what it holds";
  Client waiting(server_.port());
  waiting.send(request_head({.method = "PUT", .path = "/b/no-memory"}, "UNSIGNED-PAYLOAD", 4) + "some");
  server_.await_slow();
  let_pass(limits::kMemoryWaitMax);
  EXPECT_TRUE(slow.ended());
  server_.finish_slow();
  EXPECT_EQ(waiting.receive()->body, "some");
}

TEST_F(SlowClient, IsCutWhenItDoesNotTakeItsAnswer) {
  Client client(server_.port());
  client.send(get("/b/100000000"));
  pollfd readable{client.descriptor(), POLLIN, 0};
  ASSERT_EQ(::poll(&readable, 1, -1), 1);
  let_pass(limits::kReaderPatience - 10s);  // The client may be processing its data.
  EXPECT_EQ(server_.connections(), 1U);
  std::size_t connections = 1;
  while (connections > 0) {
    server_.clock().advance(1s);
    server_.sweep();
    connections = server_.connections();
  }
  EXPECT_LT(client.receive_all().size(), 100'000'000u);
}

TEST_F(SlowClient, IsCutSoonerWhenItsAnswerIsNoObject) {
  Client client(server_.port());
  std::string body;
  body.resize(50'000'000, 'x');
  client.send(request_with_body("/b/k", body));
  pollfd readable{client.descriptor(), POLLIN, 0};
  ASSERT_EQ(::poll(&readable, 1, -1), 1);
  auto passed = 0s;
  for (; server_.connections() > 0; passed += 1s) let_pass(1s);
  EXPECT_GE(passed, limits::kProgressPatience);
  EXPECT_LT(passed, limits::kReaderPatience / 2);
}

TEST_F(SlowClient, DoesNotKeepOthersFromBeingServed) {
  std::vector<std::unique_ptr<Client>> slow;
  for (int i = 0; i < 200; ++i) {
    slow.push_back(std::make_unique<Client>(server_.port()));
    slow.back()->send("GET /b/3 HTTP/1.1\r\n");
  }
  Client quick(server_.port());
  for (int i = 0; i < 10; ++i) {
    quick.send(get("/b/3"));
    ASSERT_EQ(quick.receive()->status, 200);
  }
  for (auto& client : slow) expect_cut(*client);
}

TEST(EagerClient, LeavesTheThreadToOthersBetweenItsRequests) {
  TestServer server;
  server.be_ready_once_a_turn();
  Client eager(server.port());
  std::string requests;
  for (int i = 0; i < 50; ++i) requests += "GET /firn/health/ready HTTP/1.1\r\nHost: h\r\n\r\n";
  eager.send(requests);
  for (int i = 0; i < 50; ++i) EXPECT_EQ(eager.receive()->status, 200) << i;
}

TEST(EagerClient, LeavesTheThreadToOthersAmidABodyOfTinyChunks) {
  constexpr std::size_t kChunks = 30'000;
  TestServer server;
  Client eager(server.port());
  std::string body;
  for (std::size_t i = 0; i < kChunks; ++i) body += "1\r\nx\r\n";
  ClientRequest request{.method = "PUT", .path = "/b/no-memory"};
  request.with("Transfer-Encoding", "chunked");
  eager.send(request_head(std::move(request), "UNSIGNED-PAYLOAD") + body + "0\r\n\r\n");
  server.await_slow();
  server.finish_slow();
  const auto answer = eager.receive();
  EXPECT_EQ(answer->body.size(), kChunks);
  EXPECT_GE(std::stoul(answer->header("x-turns")), 5 * kChunks / limits::kFramingTurnBytes);
}

TEST(Stopping, LetsTheRequestUnderWayFinishAndEndsTheIdle) {
  TestServer server;
  Client idle(server.port());
  idle.send(get("/b/1"));
  ASSERT_TRUE(idle.receive());
  Client busy(server.port());
  busy.send(get("/b/50000000"));
  pollfd readable{busy.descriptor(), POLLIN, 0};
  ASSERT_EQ(::poll(&readable, 1, -1), 1);
  std::string body;
  std::thread reader([&] { body = busy.receive_all(); });
  server.stop(std::chrono::minutes(1));
  reader.join();
  EXPECT_GT(body.size(), 50'000'000u);
  EXPECT_EQ(idle.receive_all(), "");
}

TEST(Stopping, CutsWhatOutlivesTheGrace) {
  TestServer server;
  Client stuck(server.port());
  stuck.send(request_head({.method = "PUT", .path = "/b/k"}, "UNSIGNED-PAYLOAD", 1000) + "some");
  server.stop(std::chrono::milliseconds(1));
  EXPECT_FALSE(stuck.receive());
}

TEST(Stopping, EndsACopyThatOutlivesTheGrace) {
  const std::string text(1'000'000, 'x');
  firn::test::FakeMetadata metadata;
  firn::test::FakeVolumes volumes;
  volumes.run_takes = 10ms;  // Some seconds for all of it.
  objects::Store store(metadata, volumes, {.gateway = Uuid{{7}}});
  ASSERT_TRUE(firn::test::run(store.start()));
  ASSERT_TRUE(firn::test::run(store.create_bucket("bucket", "")));
  Runtime runtime(1, 1);
  runtime.start();
  ManualClock clock;
  SettableHealth health;
  auto server = Server::listen({.runtime = runtime, .health = health, .clock = clock}, {.listen_port = 0}).value();
  server->serve(store, {std::string(kAccessKey), std::string(kSecretKey)}, nullptr);
  Client client(server->port());
  ASSERT_EQ(status_of(client, request_with_body("/bucket/a", text)), 200);
  ClientRequest copy{.method = "PUT", .path = "/bucket/b"};
  copy.with("x-amz-copy-source", "/bucket/a").with("x-amz-checksum-algorithm", "SHA256");  // For which it is read.
  client.send(request_head(copy));
  while (volumes.bytes_read == 0) std::this_thread::yield();
  server->stop(1ms);
  EXPECT_LT(volumes.bytes_read, text.size());
  runtime.stop();
}

TEST(Listening, IsRefusedWhereAnotherServerListens) {
  const auto loopback = boost::asio::ip::address_v4::loopback();
  std::uint16_t port = 0;
  {
    TestServer server;
    port = server.port();
    EXPECT_EQ(Listener::check_free({loopback, port}).code(), Errc::io_error);
    Client client(port);  // Leaves a connection in TIME_WAIT, which is no reason to refuse.
    client.send(get("/b/1"));
    ASSERT_TRUE(client.receive());
  }
  EXPECT_TRUE(Listener::check_free({loopback, port}));
}

TEST(ConnectionLimit, ClosesTheLongestIdleForANewOne) {
  TestServer server(Server::Options{.connections_max = 2});
  Client first(server.port());
  EXPECT_EQ(status_of(first, get("/b/1")), 200);
  Client second(server.port());
  EXPECT_EQ(status_of(second, get("/b/1")), 200);
  EXPECT_EQ(status_of(first, get("/b/1")), 200);
  Client third(server.port());
  EXPECT_EQ(status_of(third, get("/b/1")), 200);
  EXPECT_EQ(second.receive_all(), "");
  EXPECT_EQ(status_of(first, get("/b/1")), 200);
  EXPECT_NE(server.registry().text().find("firn_http_connections_displaced_total 1"), std::string::npos);
}

TEST(ConnectionLimit, IsNoneThatStrangersCanReachForOthers) {
  TestServer server(Server::Options{.connections_max = 3});
  Client silent(server.port());
  Client slow(server.port());
  slow.send("GET /b/1 HTTP/1.1\r\nHost: h\r\n");
  Client owing(server.port());  // Has its answer, and keeps back the body that it announced.
  EXPECT_EQ(status_of(owing, "GET /firn/health/live HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n"), 200);
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 3; ++i) {
    clients.push_back(std::make_unique<Client>(server.port()));
    EXPECT_EQ(status_of(*clients.back(), get("/b/1")), 200);
  }
  for (Client* stranger : {&silent, &slow, &owing}) EXPECT_EQ(stranger->receive_all(), "");
  for (auto& client : clients) EXPECT_EQ(status_of(*client, get("/b/1")), 200);
}

TEST(ConnectionLimit, AnswersSlowDownWhenEveryOtherIsInTheMiddleOfARequest) {
  TestServer server(Server::Options{.connections_max = 1});
  Client busy(server.port());
  ClientRequest upload{.method = "PUT", .path = "/b/k"};
  EXPECT_EQ(status_of(busy, request_head(upload.with("Expect", "100-continue"), "UNSIGNED-PAYLOAD", 5)), 100);
  Client refused(server.port());
  const auto answer = refused.receive();
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->status, 503);
  EXPECT_EQ(answer->header("x-amz-retry-after"), "1000");
  EXPECT_NE(answer->body.find("<Code>SlowDown</Code>"), std::string::npos);
  EXPECT_TRUE(refused.receive_all().empty());
  EXPECT_EQ(status_of(busy, "hello"), 200);
  Client next(server.port());
  EXPECT_EQ(status_of(next, get("/b/1")), 200);
}

}  // namespace
}  // namespace firn::gateway
