#include "firn/cluster/map/map_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <memory>

#include "fake_cluster.h"
#include "fake_metadata.h"

namespace firn::server {
namespace {

class RecordingMetadata final : public test::FakeMetadata {
 public:
  Task<> put_cluster_map(metadata::MapRecord) override { co_return Unit{}; }
};

/// It has no space for the file of epochs.
class FullDrive final : public volume::testing::FakeDrive {
 public:
  using FakeDrive::FakeDrive;
  Task<> raise_epoch(SetId, SetEpoch) override {
    ++raised;
    co_return error(Errc::drive_full);
  }
  std::atomic<int> raised{0};
};

/// It neither records an epoch nor fails, until it is let go.
class HangingDrive final : public volume::testing::FakeDrive {
 public:
  using FakeDrive::FakeDrive;
  Task<> raise_epoch(SetId, SetEpoch) override {
    ++asked;
    boost::asio::steady_timer pause(co_await boost::asio::this_coro::executor);
    while (hangs) {
      pause.expires_after(std::chrono::milliseconds(1));
      co_await pause.async_wait(boost::asio::use_awaitable);
    }
    co_return Unit{};
  }
  std::atomic<int> asked{0};
  std::atomic<bool> hangs{true};
};

struct AMapKeeper : testing::Test {
  AMapKeeper() {
    const auto map = first_map(Uuid{}, std::vector<Uuid>(6), {4, 2});
    EXPECT_TRUE(cluster.run(keeper.start(map, [](MapChange&) {})));
  }
  ~AMapKeeper() override { cluster.run(stop()).value(); }
  Task<> stop() {
    co_await keeper.stop();
    co_return Unit{};
  }
  /// Applies a change and returns its log output.
  std::string change(std::function<void(MapChange&)> changes) {
    testing::internal::CaptureStderr();
    const auto changed = cluster.run(keeper.change(std::move(changes)));
    EXPECT_TRUE(changed);
    return testing::internal::GetCapturedStderr();
  }

  volume::testing::FakeCluster cluster;
  RecordingMetadata metadata;
  std::shared_ptr<volume::DriveService> second;
  MapKeeper keeper{{.runtime = cluster.runtime(),
                    .metadata = metadata,
                    .volumes = cluster.client(),
                    .drive = [this](DriveIndex drive) { return drive == DriveIndex{1} ? second : nullptr; },
                    .drive_lost = [](DriveIndex) -> boost::asio::awaitable<void> { co_return; }}};
};

TEST_F(AMapKeeper, TellsOfNewMapsOnlyWhenOtherDrivesAreIn) {
  const auto version = keeper.current().version;
  EXPECT_EQ(change([](MapChange& change) { change.set_capacity(DriveIndex{0}, 1ULL << 40); }), "");
  EXPECT_GT(keeper.current().version, version);
  EXPECT_THAT(change([](MapChange& change) { change.put_out(DriveIndex{0}); }), testing::HasSubstr("5 of 6 drives in"));
  EXPECT_THAT(change([](MapChange& change) { change.put_in(DriveIndex{0}); }), testing::HasSubstr("6 of 6 drives in"));
}

TEST_F(AMapKeeper, LeavesADriveInThatHasNoSpaceForAnEpoch) {
  const auto full = std::make_shared<FullDrive>(DriveIndex{1});
  second = full;
  for (const bool out : {true, false, true, false}) {
    change([out](MapChange& change) { out ? change.put_out(DriveIndex{0}) : change.put_in(DriveIndex{0}); });
  }
  EXPECT_GT(full->raised, 1);
  EXPECT_TRUE(is_in(keeper.current(), DriveIndex{1}));
}

TEST_F(AMapKeeper, MakesFurtherChangesWhileADriveHangs) {
  const auto hanging = std::make_shared<HangingDrive>(DriveIndex{1});
  second = hanging;
  for (const std::uint16_t drive : {0, 2}) {
    change([drive](MapChange& change) { change.put_out(DriveIndex{drive}); });
  }
  EXPECT_GT(hanging->asked, 0);
  EXPECT_FALSE(is_in(keeper.current(), DriveIndex{2}));
  hanging->hangs = false;
}

}  // namespace
}  // namespace firn::server
