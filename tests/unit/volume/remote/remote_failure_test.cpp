#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <boost/asio/write.hpp>
#include <future>
#include <optional>
#include <random>

#include "firn/base/digest.h"
#include "firn/base/wait_on.h"
#include "remote_rig.h"
#include "wire/handshake.h"
#include "wire/messages.h"

namespace firn::volume {
namespace {
namespace remote_failure_test {

constexpr std::uint32_t kSmall = 8 << 10;

/// The reason the peer is not reached, once there is one that names `part`.
bool is_refused_for(RemoteRig& rig, const std::string& part) {
  return rig.eventually([&] { return rig.client().status().at(0).why_not.find(part) != std::string::npos; });
}

TEST(RemotePeer, WithAnotherKeyIsRefusedAndToldWhy) {
  auto options = RemoteRig::defaults();
  options.client.identity.key = "another key for tests";
  RemoteRig rig(options);
  EXPECT_TRUE(is_refused_for(rig, "different cluster keys"));
  EXPECT_FALSE(rig.is_reachable());
  EXPECT_EQ(rig.openings(), 0U);
}

TEST(RemotePeer, OfAnotherClusterIsRefusedAndToldWhy) {
  auto options = RemoteRig::defaults();
  options.client.identity.cluster.bytes.fill(0xEE);
  RemoteRig rig(options);
  EXPECT_TRUE(is_refused_for(rig, "not to eeeeeeee"));
}

TEST(RemotePeer, ThatIsAnotherNodeThanMeantIsNotUsed) {
  auto options = RemoteRig::defaults();
  options.server.identity.node = NodeId{3};
  RemoteRig rig(options);
  EXPECT_TRUE(is_refused_for(rig, "this is node 3, not node 2"));
}

TEST(RemotePeer, MayNotHaveAShortKey) {
  Runtime runtime(1);
  RemoteDrives::Options options;
  options.identity.key = "short";
  EXPECT_EQ(RemoteDrives::make(runtime, options, {}).code(), Errc::invalid_argument);
  ShardServer::Options server;
  server.identity.key = "short";
  EXPECT_EQ(ShardServer::start(runtime, server).code(), Errc::invalid_argument);
}

TEST(RemotePeer, ThatIsNotThereIsUnreachableAndNothingElse) {
  RemoteRig rig;
  const auto drive = rig.drive();
  ASSERT_TRUE(rig.append(key_of(1), kSmall));
  ASSERT_TRUE(rig.at_server().run(rig.server().stop()));
  ASSERT_TRUE(rig.eventually([&] { return !rig.is_reachable(); }));
  EXPECT_FALSE(rig.client().status().at(0).gone) << "what is between still takes connections, and ends them";
  Buffer memory;
  EXPECT_EQ(rig.run(drive->append(test_append(key_of(2), kSmall, memory))).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->read(key_of(1), {0, kSmall})).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->sync()).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->list({}, 10)).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->usage()).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->raise_epoch(SetId{1}, SetEpoch{1})).code(), Errc::drive_unreachable);
  std::vector<ExtentId> extents{key_of(1).extent};
  EXPECT_EQ(rig.run(drive->remove(extents)).code(), Errc::drive_unreachable);
}

TEST(RemotePeer, LostAmidAnAppendAnswersUnreachableAndIsReachedAgain) {
  RemoteRig rig;
  const auto drive = rig.drive();
  rig.held().hold(true);
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(1), kSmall, memory)));
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 1; }));
  rig.relay().cut();
  EXPECT_EQ(append.get().code(), Errc::drive_unreachable);
  rig.held().hold(false);
  ASSERT_TRUE(rig.eventually([&] { return bool(rig.append(key_of(2), kSmall)); }));
  EXPECT_TRUE(rig.check(key_of(2), kSmall));
  EXPECT_EQ(rig.openings(), 1U) << "it is the same opening of the drive";
}

TEST(RemotePeer, LostAtAnyPlaceOfAFrameLeavesNoRecordThatWasNotSent) {
  RemoteRig rig;
  const auto drive = rig.drive();
  std::mt19937_64 random(test_seed());
  constexpr std::uint64_t kCuts = 60;
  for (std::uint64_t i = 0; i < kCuts; ++i) {
    ASSERT_TRUE(rig.eventually([&] { return bool(rig.run(drive->usage())); }));
    // The frame's head, the header page and the blocks: some cuts lie in each.
    const std::int64_t whole = 96 + kPageBytes + kSmall;
    rig.relay().cut_after(static_cast<std::int64_t>(1 + random() % static_cast<std::uint64_t>(whole - 1)));
    Buffer memory;
    EXPECT_EQ(rig.run(drive->append(test_append(key_of(i), kSmall, memory))).code(), Errc::drive_unreachable) << i;
  }
  ASSERT_TRUE(rig.eventually([&] { return bool(rig.run(drive->sync())); }));
  const auto rows = rig.run(drive->list({}, kCuts));
  ASSERT_TRUE(rows);
  EXPECT_TRUE(rows->empty());
}

TEST(RemotePeer, ThatFallsSilentIsTakenForLost) {
  auto options = RemoteRig::defaults();
  options.client.silence_max = std::chrono::milliseconds(1500);
  RemoteRig rig(options);
  const auto drive = rig.drive();
  ASSERT_TRUE(rig.append(key_of(1), kSmall));
  rig.relay().freeze();
  // Over both connections: the watching one, and one with traffic only for requests.
  EXPECT_EQ(rig.run(drive->read(key_of(1), {0, kSmall}), 0).code(), Errc::drive_unreachable);
  EXPECT_EQ(rig.run(drive->read(key_of(1), {0, kSmall}), 1).code(), Errc::drive_unreachable);
  EXPECT_TRUE(rig.eventually([&] { return !rig.is_reachable(); }));
  EXPECT_TRUE(rig.client().status().at(0).gone);
  rig.relay().thaw();
  EXPECT_TRUE(rig.eventually([&] { return bool(rig.check(key_of(1), kSmall)); }));
  EXPECT_TRUE(rig.eventually([&] { return !rig.client().status().at(0).gone; }));
}

/// A port that is bound, so that nothing else can listen on it, and that refuses connections.
class DeafPort {
 public:
  std::uint16_t port() const { return socket_.local_endpoint().port(); }

 private:
  boost::asio::io_context io_;
  boost::asio::ip::tcp::socket socket_{io_, {boost::asio::ip::address_v4::loopback(), 0}};
};

TEST(RemotePeer, WhosePortNobodyListensAtIsGoneAtOnce) {
  const DeafPort deaf;
  RemoteRig rig;
  rig.client().add({NodeId{9}, "127.0.0.1", deaf.port()});
  EXPECT_TRUE(rig.eventually([&] {
    const auto peers = rig.client().status();
    return std::ranges::any_of(peers, [](const auto& peer) { return peer.node == NodeId{9} && peer.gone; });
  }));
}

TEST(RemotePeer, ThatIsAwayForReasonsThatTakeTurnsHasEachOfThemLoggedOnce) {
  const std::array<DeafPort, 2> deaf;
  const std::array ports{deaf[0].port(), deaf[1].port()};
  auto options = RemoteRig::defaults();
  options.client.retry_max = options.client.retry_min;
  ::testing::internal::CaptureStderr();
  {
    RemoteRig rig(options);
    for (int turn = 0; turn < 6; ++turn) {
      const std::uint16_t port = ports[turn % 2];
      rig.client().add({NodeId{9}, "127.0.0.1", port});
      EXPECT_TRUE(rig.eventually([&] {
        const auto peers = rig.client().status();
        return std::ranges::any_of(peers, [&](const auto& peer) {
          return peer.node == NodeId{9} && peer.why_not.find(std::to_string(port)) != std::string::npos;
        });
      }));
    }
  }
  const std::string logged = ::testing::internal::GetCapturedStderr();
  for (const std::uint16_t port : ports) {
    const std::string reason = "node 9 at 127.0.0.1:" + std::to_string(port) + ": Connection refused";
    const std::size_t first = logged.find(reason);
    EXPECT_NE(first, std::string::npos) << logged;
    EXPECT_EQ(logged.find(reason, first + 1), std::string::npos) << logged;
  }
}

TEST(RemotePeer, WithASlowDriveIsNotTakenForLost) {
  auto options = RemoteRig::defaults();
  options.client.silence_max = std::chrono::seconds(4);
  RemoteRig rig(options);
  const auto drive = rig.drive();
  rig.held().hold(true);
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(1), kSmall, memory)));
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 1; }));
  // Nothing but the time itself: more than the silence that is suffered.
  EXPECT_EQ(append.wait_for(options.client.silence_max + std::chrono::seconds(1)), std::future_status::timeout);
  EXPECT_TRUE(rig.is_reachable());
  rig.held().hold(false);
  EXPECT_TRUE(append.get());
}

TEST(RemotePeer, ThatNeverAnswersOneRequestFailsThatOneAlone) {
  auto options = RemoteRig::defaults();
  options.client.answer_timeout = std::chrono::milliseconds(200);
  RemoteRig rig(options);
  const auto drive = rig.drive();
  rig.held().hold(true);
  Buffer memory;
  EXPECT_EQ(rig.run(drive->append(test_append(key_of(1), kSmall, memory))).code(), Errc::drive_unreachable);
  EXPECT_TRUE(rig.is_reachable());
  rig.held().hold(false);
  // The late response arrives, and is not matched to another call.
  ASSERT_TRUE(rig.eventually([&] { return bool(rig.check(key_of(1), kSmall)); }));
  std::optional<Errc> answer;
  ASSERT_TRUE(rig.eventually([&] {
    answer = rig.run(drive->read(key_of(2), {0, 0})).code();
    return answer != Errc::drive_unreachable;  // A busy machine may need longer than it is given here.
  }));
  EXPECT_EQ(answer, Errc::not_found);
}

TEST(RemotePeer, ThatOpenedItsDriveAgainDoesNotAnswerForWhatWasAppendedBefore) {
  RemoteRig rig;
  const auto before = rig.drive();
  ASSERT_TRUE(rig.append(key_of(1), kSmall));
  rig.server().withdraw(DriveIndex{1});
  EXPECT_EQ(rig.run(before->sync()).code(), Errc::drive_out);
  rig.at_server().crash();
  ASSERT_TRUE(rig.at_server().open());
  rig.server().serve(rig.at_server().shared(), rig.at_server().drive().identity().drive);
  // The record may be gone: no sync may say that it is durable.
  EXPECT_EQ(rig.run(before->sync()).code(), Errc::drive_out);
  Buffer memory;
  EXPECT_EQ(rig.run(before->append(test_append(key_of(2), kSmall, memory))).code(), Errc::drive_out);
  ASSERT_TRUE(rig.eventually([&] { return rig.openings() == 2; }));
  ASSERT_TRUE(rig.append(key_of(3), kSmall));
  EXPECT_TRUE(rig.run(rig.drive()->sync()));
  EXPECT_TRUE(rig.check(key_of(3), kSmall));
}

TEST(RemotePeer, CanMoveToAnotherAddress) {
  RemoteRig rig;
  const auto drive = rig.drive();
  Relay other(rig.server().port());
  rig.client().add({.node = NodeId{2}, .host = "localhost", .port = other.port()});
  ASSERT_TRUE(rig.eventually([&] { return other.to_server_bytes() > 0 && rig.append(key_of(1), kSmall); }));
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
  rig.client().remove(NodeId{2});
  EXPECT_TRUE(rig.eventually([&] { return rig.run(drive->sync()).code() == Errc::drive_unreachable; }));
  EXPECT_TRUE(rig.client().status().empty());
}

TEST(RemotePeer, WhoseNameIsLookedUpForEverFailsItsCallsInTime) {
  std::promise<void> end;
  auto options = RemoteRig::defaults();
  options.client.connect_timeout = std::chrono::milliseconds(100);
  options.client.look_up = [ended = end.get_future().share()](const std::string&) {
    ended.wait();
    return error(Errc::drive_unreachable, "nobody hears this");
  };
  RemoteRig rig(options);
  const auto drive = rig.drive();
  rig.client().add({.node = NodeId{2}, .host = "a-name", .port = rig.relay().port()});
  constexpr std::chrono::seconds kBound{20};
  // The first may still go by the connection to where it was.
  for (int i = 0; i < 2; ++i) {
    auto call = rig.begin(drive->sync());
    ASSERT_EQ(call.wait_for(kBound), std::future_status::ready);
    EXPECT_EQ(call.get().code(), Errc::drive_unreachable);
  }
  EXPECT_TRUE(is_refused_for(rig, "at a-name:" + std::to_string(rig.relay().port()) + ": DNS lookup timed out"));
  auto stopped = rig.begin(rig.client().stop());
  EXPECT_EQ(stopped.wait_for(kBound), std::future_status::ready);
  end.set_value();
}

/// A connection to the shard port that says whatever it likes.
class Stranger {
 public:
  explicit Stranger(std::uint16_t port) : socket_(io_) {
    socket_.connect({boost::asio::ip::address_v4::loopback(), port});
  }
  void say(ByteView bytes) {
    boost::system::error_code ignored;
    boost::asio::write(socket_, boost::asio::buffer(bytes.data(), bytes.size()), ignored);
  }
  /// Reads until the server closes the connection.
  std::string hear() {
    std::string heard;
    std::array<char, 4096> bytes;
    for (boost::system::error_code ended; !ended;) {
      const std::size_t count = socket_.read_some(boost::asio::buffer(bytes), ended);
      heard.append(bytes.data(), count);
    }
    return heard;
  }

 private:
  boost::asio::io_context io_;
  boost::asio::ip::tcp::socket socket_;
};

/// The server's response to an unsupported version.
std::string answer_to_unknown_version(Stranger& stranger) {
  wire::HelloBody hello = wire::make_hello(RemoteRig::defaults().client.identity, NodeId{2}, 0);
  hello.version_min = hello.version_max = wire::kProtocolVersion + 1;
  wire::FrameBytes frame;
  frame.begin(wire::FrameKind::hello, 0);
  frame.put(hello);
  frame.seal();
  stranger.say(frame.head());
  return stranger.hear();
}

TEST(ShardServer, RefusesAVersionItDoesNotSpeakAndSaysSo) {
  RemoteRig rig;
  Stranger stranger(rig.server().port());
  const std::string heard = answer_to_unknown_version(stranger);
  const auto answer = wire::parse_frame(as_bytes(heard));
  ASSERT_TRUE(answer && *answer);
  const auto failure = wire::failure_of(**answer);
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->code, Errc::unsupported_version);
  EXPECT_NE(failure->detail.find("node 2 supports versions"), std::string::npos);
}

TEST(ShardServer, LogsWhatItRefusesAgainAndAgainOnce) {
  RemoteRig rig;
  ::testing::internal::CaptureStderr();
  for (int tries = 0; tries < 3; ++tries) {
    Stranger stranger(rig.server().port());
    EXPECT_NE(answer_to_unknown_version(stranger), "");
  }
  const std::string logged = ::testing::internal::GetCapturedStderr();
  const std::string line = "rejected a connection from node 1 to the shard port: node 2 supports versions";
  ASSERT_NE(logged.find(line), std::string::npos) << logged;
  EXPECT_EQ(logged.find(line), logged.rfind(line)) << logged;
}

TEST(ShardServer, AnswersNothingBeforeThePeerHasProvenItself) {
  RemoteRig rig;
  wire::FrameBytes frame;
  frame.begin(wire::FrameKind::usage, 1);
  wire::put_drive(frame, {.drive = DriveIndex{1}, .opening = 0});
  frame.seal();
  Stranger stranger(rig.server().port());
  stranger.say(frame.head());
  EXPECT_EQ(stranger.hear(), "");
}

TEST(ShardServer, OutlivesWhateverIsSentToItsPort) {
  RemoteRig rig;
  std::mt19937_64 random(test_seed());
  for (int i = 0; i < 50; ++i) {
    std::vector<std::byte> bytes(1 + random() % 2000);
    for (auto& byte : bytes) byte = static_cast<std::byte>(random());
    // Every other one begins as a frame does, and asks for as much memory as it can.
    if (i % 2 == 0 && bytes.size() > 8) {
      const std::uint32_t magic = wire::kFrameMagic;
      std::memcpy(bytes.data(), &magic, sizeof magic);
      bytes[4] = std::byte{wire::kFrameVersion};
    }
    Stranger stranger(rig.server().port());
    stranger.say(bytes);
  }
  EXPECT_TRUE(rig.append(key_of(1), kSmall));
  EXPECT_TRUE(rig.check(key_of(1), kSmall));
}

TEST(ShardServer, EndsTheFirstStrangerToMakeRoomForANewConnection) {
  Runtime runtime(1);
  ShardServer::Options options = RemoteRig::defaults().server;
  options.connections_max = 2;
  const auto server = ShardServer::start(runtime, options);
  ASSERT_TRUE(server) << server.error().detail;
  runtime.start();
  Stranger first((*server)->port()), second((*server)->port()), third((*server)->port());
  EXPECT_EQ(first.hear(), "");
  EXPECT_NE(answer_to_unknown_version(second), "");
  EXPECT_NE(answer_to_unknown_version(third), "");
  EXPECT_TRUE(wait_on(runtime.io(0), (*server)->stop()));
  runtime.stop();
}

TEST(ShardServer, AcceptsAsManyConnectionsAsTheClusterNeeds) {
  Runtime runtime(1);
  ShardServer::Options options = RemoteRig::defaults().server;
  options.connections_max = 1;
  options.connections_needed = [] { return std::size_t{3}; };
  const auto server = ShardServer::start(runtime, options);
  ASSERT_TRUE(server) << server.error().detail;
  runtime.start();
  Stranger first((*server)->port()), second((*server)->port()), third((*server)->port());
  for (Stranger* each : {&third, &second, &first}) EXPECT_NE(answer_to_unknown_version(*each), "");
  EXPECT_TRUE(wait_on(runtime.io(0), (*server)->stop()));
  runtime.stop();
}

TEST(ShardServer, KeepsAPeerThatHasProvenItselfHoweverManyStrangersCome) {
  auto options = RemoteRig::defaults();
  options.client_threads = 1;  // One connection.
  options.server.connections_max = 1;
  RemoteRig rig(options);
  const auto drive = rig.drive();
  rig.held().hold(true);
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(1), kSmall, memory)));
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 1; }));
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Stranger(rig.server().port()).hear(), "");
  rig.held().hold(false);
  EXPECT_TRUE(append.get());
}

TEST(ShardServer, AnswersWhatIsUnderWayBeforeItStops) {
  RemoteRig rig;
  const auto drive = rig.drive();
  rig.held().hold(true);
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(1), kSmall, memory)));
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 1; }));
  auto stopped = begin_on(rig.at_server().runtime().io(0), rig.server().stop());
  rig.held().hold(false);
  EXPECT_TRUE(append.get());
  EXPECT_TRUE(stopped.get());
}

}  // namespace remote_failure_test
}  // namespace
}  // namespace firn::volume
