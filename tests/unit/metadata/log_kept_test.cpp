#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "log/log_sizes.h"
#include "log/raft_log.h"
#include "server/membership.h"
#include "test_node.h"

/// Tests log retention for lagging members.
namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

TEST(LogSizes, TellWhatLiesAfterAnEntryAndWhereSoManyBytesBegin) {
  LogSizes sizes;
  for (std::uint64_t entry = 1; entry <= 1'000; ++entry) sizes.add(entry, 1'000);
  EXPECT_EQ(sizes.last(), 1'000U);
  EXPECT_EQ(sizes.after(0), 1'000'000U);
  EXPECT_NEAR(static_cast<double>(sizes.after(500)), 500'000, 1'000);
  EXPECT_NEAR(static_cast<double>(sizes.first_within(100'000)), 901, 1);
  EXPECT_EQ(sizes.first_within(2'000'000), 1U);
  sizes.cut_before(301);
  EXPECT_NEAR(static_cast<double>(sizes.after(0)), 700'000, 1'000);
  EXPECT_EQ(sizes.first_within(2'000'000), 301U);
  sizes.cut_before(5'000);
  EXPECT_EQ(sizes.after(0), 0U);
  EXPECT_EQ(sizes.last(), 1'000U);
}

TEST(LogSizes, TakeWhatWasThereBeforeTheStartForEvenlySpread) {
  LogSizes sizes;
  sizes.begin(100, 200, 1'000'000);
  sizes.add(300, 1'000'000);
  EXPECT_EQ(sizes.after(150), 1'500'000U);
  EXPECT_EQ(sizes.first_within(1'500'000), 151U);
}

/// A leader's view of three members, of which the third may be behind.
class FirstNeeded : public testing::Test {
 protected:
  static constexpr std::uint64_t kLast = 5'000;
  std::uint64_t with(const FirnRaftMember& third) {
    const auto follower = [](std::uint64_t id) {
      return FirnRaftMember{
          .id = id, .matched = kLast, .voter = true, .active = true, .needs_snapshot = false, .snapshot = 0};
    };
    const std::vector<FirnRaftMember> members{follower(1), follower(2), third};
    (void)keeper_.look(true, members, kLast, now_);
    return keeper_.first_needed(members, {.for_absent = 500, .for_present = 100}, now_);
  }
  static FirnRaftMember third(std::uint64_t matched, bool active, std::uint64_t snapshot = 0) {
    return {.id = 3,
            .matched = matched,
            .voter = true,
            .active = active,
            .needs_snapshot = snapshot != 0,
            .snapshot = snapshot};
  }
  MembershipKeeper keeper_{{}};
  MembershipKeeper::Clock::time_point now_ = MembershipKeeper::Clock::now();
};

TEST_F(FirstNeeded, IsWhatAMemberLacksThatIsAwayForLessThanAnHour) {
  EXPECT_EQ(with(third(kLast, true)), kLast + 1);
  now_ += 30min;
  EXPECT_EQ(with(third(800, false)), 801U);
  EXPECT_EQ(with(third(200, false)), 500U) << "no more than is kept for one that is away";
  now_ += 31min;
  EXPECT_EQ(with(third(800, false)), kLast + 1);
}

TEST_F(FirstNeeded, IsWhatComesAfterASnapshotUntilItsTakerHasCaughtUp) {
  EXPECT_EQ(with(third(0, true, 300)), 301U);
  now_ += 2h;
  EXPECT_EQ(with(third(0, true, 300)), 301U);
  EXPECT_EQ(with(third(300, true)), 301U);
  EXPECT_EQ(with(third(50, true)), 100U) << "within bounds";
  EXPECT_EQ(with(third(kLast, true)), kLast + 1);
}

/// The log of one member.
class KeptLog : public testing::Test {
 protected:
  static constexpr std::uint64_t kEntries = 300;
  class Entry final : public Proposal {
   public:
    using Proposal::Proposal;
    void fail(Error why) override { ADD_FAILURE() << why.detail; }
  };

  KeptLog() {
    const LogSet::Drive drive{.index = DriveIndex{0}, .directory = directory_.path()};
    set_ = *LogSet::open({.drives = {drive}, .drive_count = 1});
    RaftLog::Options options{.file_bytes = 16 << 10, .entries_always_kept = 10};
    options.times.tick_ms = 2;
    options.short_of_space = [this] { return short_of_space_.load(); };
    log_ = *RaftLog::open(*set_, {drive}, std::move(options),
                          {.send = [](std::uint64_t, std::string_view) {},
                           .install = [](std::uint64_t) { return false; },
                           .snapshot_wanted = [] {},
                           .snapshot_offered = [](std::uint64_t, const std::string&) {}});
    EXPECT_TRUE(log_->begin(1, {1}, 1));
    log_->set_start(1, 1);
    log_->start([](const std::vector<CommittedEntry>&) {});
    for (std::uint64_t written = 0; written < kEntries; written += 10) {  // Each batch goes into one file.
      for (int i = 0; i < 10; ++i) log_->propose(std::make_unique<Entry>(std::string(1'000, 'x')));
      EXPECT_TRUE(wait_for([&] { return log_->status().last_index > written + 10; }));
    }
  }

  static bool wait_for(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + 60s;
    while (!holds() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(1ms);
    return holds();
  }
  std::size_t files() const {
    const std::filesystem::directory_iterator all(raft_path(directory_.path()));
    return static_cast<std::size_t>(std::distance(begin(all), end(all)));
  }
  bool begins_with(std::uint64_t entry) {
    return wait_for([&] { return log_->standing().first == entry; });
  }

  TempDirectory directory_;
  std::atomic<bool> short_of_space_{false};
  std::unique_ptr<LogSet> set_;
  std::unique_ptr<RaftLog> log_;
};

TEST_F(KeptLog, IsCutToTheLastFewEntriesWhereNobodyNeedsThem) {
  log_->drop_below(kEntries);
  EXPECT_TRUE(begins_with(kEntries - 9)) << log_->standing().first;
}

TEST_F(KeptLog, HasWhatAMemberLacksUntilTheSpaceIsNeeded) {
  log_->keep(200);
  log_->drop_below(kEntries);
  EXPECT_TRUE(begins_with(200)) << log_->standing().first;
  short_of_space_ = true;
  log_->drop_below(kEntries);
  EXPECT_TRUE(begins_with(kEntries - 9)) << log_->standing().first;
}

TEST_F(KeptLog, GivesBackTheFilesOfWhatWasCutThoughMuchIsKept) {
  const std::size_t before = files();
  log_->keep(200);
  log_->drop_below(kEntries);
  EXPECT_TRUE(wait_for([&] { return files() <= before * 2 / 3; })) << files() << " of " << before;
}

}  // namespace
}  // namespace firn::metadata
