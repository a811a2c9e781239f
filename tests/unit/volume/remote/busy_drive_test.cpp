#include <gtest/gtest.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <future>
#include <utility>

#include "remote_rig.h"
#include "server/served_drives.h"
#include "wire/channel.h"

namespace firn::volume {
namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t kSmall = 8 << 10;
constexpr std::uint64_t kPlenty = 64 << 20;

/// Concurrent appends of full records to one drive.
class Appends {
 public:
  Appends(RemoteRig& rig, const std::shared_ptr<DriveService>& drive, std::uint64_t count) : memory_(count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      appends_.push_back(rig.begin(drive->append(test_append(key_of(i), kChunkBytesMax, memory_[i]))));
    }
  }
  /// How each ended.
  std::vector<std::optional<Errc>> codes() {
    std::vector<std::optional<Errc>> codes;
    for (auto& append : appends_) codes.push_back(append.get().code());
    return codes;
  }

 private:
  std::vector<Buffer> memory_;
  std::vector<std::future<Result<>>> appends_;
};

/// Everything over one connection, and a drive that takes two records at a time.
RemoteRig::Options two_at_a_time() {
  auto options = RemoteRig::defaults();
  options.client_threads = 1;
  options.client.drive_bytes_max = kPlenty;
  options.server.drive_bytes_max = 3 << 20;
  return options;
}

TEST(BusyDrive, IsGivenNoMoreThanItsBoundAndKeepsNoOtherWaiting) {
  RemoteRig rig(two_at_a_time());
  const auto drive = rig.drive();
  const auto beside = rig.drive_beside();
  rig.held().hold(true);
  constexpr std::uint64_t kRecords = 12;
  Appends appends(rig, drive, kRecords);
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 2; }));
  Buffer memory;
  EXPECT_TRUE(rig.run(beside->append(test_append(key_of(100), kSmall, memory))));
  EXPECT_TRUE(rig.run(beside->read(key_of(100), {0, kSmall})));
  rig.held().hold(false);
  // The rejected appends were retried.
  EXPECT_EQ(appends.codes(), std::vector<std::optional<Errc>>(kRecords));
  EXPECT_EQ(rig.held().waiting_max(), 2U);
  for (std::uint64_t i = 0; i < kRecords; ++i) EXPECT_TRUE(rig.check(key_of(i), kChunkBytesMax)) << i;
}

TEST(BusyDrive, ThatHangsKeepsNoOtherWaitingWhenItsRequestsAreGivenUp) {
  auto options = two_at_a_time();
  options.client.answer_timeout = milliseconds(3000);  // Requests to the other drive must not time out.
  RemoteRig rig(options);
  const auto drive = rig.drive();
  const auto beside = rig.drive_beside();
  rig.held().hold(true);
  EXPECT_EQ(Appends(rig, drive, 4).codes(), std::vector(4, std::optional(Errc::drive_unreachable)));
  EXPECT_EQ(rig.held().waiting(), 2U) << "it still has what was given up";
  Buffer memory;
  EXPECT_TRUE(rig.run(beside->append(test_append(key_of(100), kChunkBytesMax, memory))));
  EXPECT_TRUE(rig.run(beside->read(key_of(100), {0, kChunkBytesMax})));
  EXPECT_TRUE(rig.is_reachable());
  rig.held().hold(false);
  EXPECT_TRUE(rig.eventually([&] { return Appends(rig, drive, 1).codes().front() == std::nullopt; }));
}

TEST(BusyDrive, IsAskedForItsShareAloneByEachNode) {
  auto options = RemoteRig::defaults();
  options.client_threads = 1;
  RemoteRig rig(options);
  const auto drive = rig.drive();
  const auto beside = rig.drive_beside();
  rig.held().hold(true);
  Appends appends(rig, drive, 12);
  ASSERT_TRUE(rig.eventually([&] { return rig.held().waiting() == 3; }));
  EXPECT_TRUE(rig.run(beside->sync())) << "what was sent before it has arrived";
  EXPECT_EQ(rig.held().waiting(), 3U);
  rig.held().hold(false);
  EXPECT_EQ(appends.codes(), std::vector<std::optional<Errc>>(12));
  EXPECT_EQ(rig.held().waiting_max(), 3U);
}

TEST(ServedDrives, RefuseWhatIsTooMuchForOneDriveUntilItHasDoneSome) {
  DriveRig rig(test_seed());
  ASSERT_TRUE(rig.open());
  ServedDrives drives(3 << 20);
  const Uuid uuid = rig.drive().identity().drive;
  drives.serve(rig.shared(), uuid);
  drives.serve(std::make_shared<HeldDrive>(rig.shared(), DriveIndex{2}), uuid);
  auto first = drives.use(DriveIndex{1}, kChunkBytesMax);
  const auto second = drives.use(DriveIndex{1}, kChunkBytesMax);
  ASSERT_TRUE(first && second);
  EXPECT_EQ(drives.use(DriveIndex{1}, kChunkBytesMax).code(), Errc::slow_down);
  EXPECT_TRUE(drives.use(DriveIndex{2}, kChunkBytesMax));
  first->reset();
  EXPECT_TRUE(drives.use(DriveIndex{1}, kChunkBytesMax));
  std::vector<std::shared_ptr<DriveService>> small;
  while (auto one = drives.use(DriveIndex{1}, 0)) small.push_back(*std::move(one));
  EXPECT_EQ(small.size(), 127U) << "requests without a record have a bound as well";
}

TEST(ShardServer, ListensToNoPeerThatDoesNotTakeItsAnswers) {
  auto options = RemoteRig::defaults();
  options.client_threads = 1;
  options.client.drive_bytes_max = options.server.drive_bytes_max = kPlenty;
  options.server.answer_bytes_max = 1 << 20;
  options.client.silence_max = std::chrono::minutes(1);  // A frozen connection is silent.
  RemoteRig rig(options);
  const auto drive = rig.drive();
  ASSERT_TRUE(rig.append(key_of(1), kChunkBytesMax));
  rig.relay().freeze_answers();
  constexpr std::uint64_t kReads = 24;  // More than the sockets between them hold.
  std::vector<std::future<Result<RecordBytes>>> reads;
  for (std::uint64_t i = 0; i < kReads; ++i) reads.push_back(rig.begin(drive->read(key_of(1), {0, kChunkBytesMax})));
  // All are done, or as many as may wait for a peer that takes no answers.
  std::uint64_t done = 0;
  auto since = std::chrono::steady_clock::now();
  ASSERT_TRUE(rig.eventually([&] {
    const auto now = std::chrono::steady_clock::now();
    const std::uint64_t reads_done = rig.at_server().drive().stats().reads;
    if (std::exchange(done, reads_done) != reads_done) since = now;
    return done > 1 && now - since >= milliseconds(200);
  }));
  rig.held().hold(true);
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(2), kSmall, memory)));
  EXPECT_EQ(append.wait_for(milliseconds(300)), std::future_status::timeout);
  EXPECT_EQ(rig.held().waiting(), 0U);
  rig.held().hold(false);
  rig.relay().thaw();
  for (auto& read : reads) EXPECT_TRUE(read.get());
  EXPECT_TRUE(append.get());
}

TEST(RemotePeer, IsNotTakenForLostWhileALongFrameIsOnItsWay) {
  auto options = RemoteRig::defaults();
  options.client.silence_max = milliseconds(4000);
  RemoteRig rig(options);
  const auto drive = rig.drive();
  ASSERT_TRUE(rig.append(key_of(1), kChunkBytesMax));
  // A record takes 4.9 seconds. One is sent while the other is received, over separate connections.
  rig.relay().delay(milliseconds(75));
  Buffer memory;
  auto append = rig.begin(drive->append(test_append(key_of(2), kChunkBytesMax, memory)), 1);
  const auto read = rig.run(drive->read(key_of(1), {0, kChunkBytesMax}), 0);
  EXPECT_TRUE(read && check_record(*read, key_of(1), kChunkBytesMax));
  EXPECT_TRUE(append.get());
  rig.relay().delay(milliseconds(0));
}

TEST(PeerSocket, OutlastsAPeerThatDoesNotReadForAsLongAsAnswersAreWaitedFor) {
  boost::asio::io_context io;
  wire::Channel::Socket socket(io, boost::asio::ip::tcp::v4());
  wire::tune(socket);
  unsigned unacknowledged_ms = 0;
  socklen_t size = sizeof unacknowledged_ms;
  ASSERT_EQ(::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms, &size), 0);
  EXPECT_GT(milliseconds(unacknowledged_ms), RemoteDrives::Options{}.answer_timeout);
}

}  // namespace
}  // namespace firn::volume
