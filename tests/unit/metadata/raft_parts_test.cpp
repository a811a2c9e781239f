#include <firn_raft.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>

#include "apply/applier.h"
#include "log/raft_entry.h"
#include "log/raft_log.h"
#include "log/read_barriers.h"
#include "map_state.h"
#include "server/membership.h"
#include "test_node.h"

namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

LogEntry command_of(const Origin& origin, const std::string& command) {
  return {.kind = LogEntry::Kind::command, .origin = origin, .command = command};
}

TEST(RaftEntry, ComesBackAsItWasWrittenAndIsRefusedWhenDamaged) {
  const std::string bytes = encode_raft_entry(command_of({.member = 7, .start = 3, .sequence = 99}, "command"));
  const Result<LogEntry> read = decode_raft_entry(bytes);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->kind, LogEntry::Kind::command);
  EXPECT_EQ(read->origin, (Origin{.member = 7, .start = 3, .sequence = 99}));
  EXPECT_EQ(read->command, "command");
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    EXPECT_FALSE(decode_raft_entry(damaged)) << i;
    EXPECT_FALSE(decode_raft_entry(std::string_view(bytes).substr(0, i)) && i != 0) << i;
  }
  EXPECT_EQ(decode_raft_entry({})->kind, LogEntry::Kind::nothing);
}

/// Applies entries, and tells which commands were taken.
class FenceTest : public testing::Test {
 protected:
  Result<Outcome> apply(const LogEntry& entry) {
    Transaction changes(state_);
    Result<Outcome> outcome = applier_.apply(++index_, entry, changes);
    state_.commit(changes);
    return outcome;
  }
  bool takes(const Origin& origin) {
    const std::string command = encode_command({.operation = PutConfig{.name = "name", .value = "value"}});
    const Result<Outcome> outcome = apply(command_of(origin, command));
    EXPECT_TRUE(outcome);
    return outcome && outcome->answer.has_value();
  }
  void fence(const Origin& origin) { EXPECT_TRUE(apply({.kind = LogEntry::Kind::fence, .origin = origin})); }

  MapState state_;
  Applier applier_ = Applier::open(state_).value();
  std::uint64_t index_ = 0;
};

TEST_F(FenceTest, RefusesWhatIsOlderAndNothingElse) {
  EXPECT_TRUE(takes({.member = 1, .start = 2, .sequence = 5}));
  fence({.member = 1, .start = 2, .sequence = 10});
  EXPECT_FALSE(takes({.member = 1, .start = 2, .sequence = 9}));
  EXPECT_FALSE(takes({.member = 1, .start = 1, .sequence = 11}));
  EXPECT_TRUE(takes({.member = 1, .start = 2, .sequence = 10}));
  EXPECT_TRUE(takes({.member = 1, .start = 3, .sequence = 1}));
  EXPECT_TRUE(takes({.member = 2, .start = 1, .sequence = 1}));
}

TEST_F(FenceTest, IsNotLoweredByOneThatComesLateAndOutlivesARestart) {
  fence({.member = 1, .start = 2, .sequence = 10});
  fence({.member = 1, .start = 2, .sequence = 4});
  fence({.member = 1, .start = 1, .sequence = 40});
  applier_ = Applier::open(state_).value();
  EXPECT_FALSE(takes({.member = 1, .start = 2, .sequence = 9}));
  EXPECT_TRUE(takes({.member = 1, .start = 2, .sequence = 10}));
}

TEST(ReadBarriers, ShareAQuestionAndWaitForTheStateToGetThere) {
  std::vector<std::uint64_t> asked;
  ReadBarriers barriers([&](std::uint64_t request) { asked.push_back(request); }, 1s, 100ms);
  int reached = 0;
  const auto count = [&](const Result<>& result) { reached += result ? 1 : 0; };
  barriers.add(count);
  barriers.add(count);  // Arrives after the request, whose response does not cover it.
  EXPECT_EQ(asked, (std::vector<std::uint64_t>{1}));
  barriers.answered(1, 7);
  EXPECT_EQ(asked, (std::vector<std::uint64_t>{1, 2}));
  barriers.applied(6);
  EXPECT_EQ(reached, 0);
  barriers.applied(7);
  EXPECT_EQ(reached, 1);
  barriers.answered(2, 7);
  EXPECT_EQ(reached, 2);
}

TEST(ReadBarriers, AskAgainAndTakeTheAnswerToAnyLaterQuestion) {
  std::uint64_t last = 0;
  ReadBarriers barriers([&](std::uint64_t request) { last = request; }, 10s, 100ms);
  std::vector<bool> results;
  barriers.add([&](const Result<>& result) { results.push_back(result.has_value()); });
  const auto now = std::chrono::steady_clock::now();
  barriers.tick(now + 1s);
  EXPECT_EQ(last, 2u);
  barriers.answered(1, 0);
  EXPECT_EQ(results, std::vector<bool>{true});
  barriers.add([&](const Result<>& result) { results.push_back(result.has_value()); });
  barriers.tick(now + 20s);
  EXPECT_EQ(results, (std::vector<bool>{true, false}));
}

/// Has seen one response that took `latency`. Its readers are numbered in the order of their arrival.
struct TimedBarriers {
  explicit TimedBarriers(std::chrono::microseconds latency) {
    barriers.add([](const Result<>&) {}, now - latency);
    barriers.answered(1, 0, now);
    asked.clear();
  }
  void add(int count) {
    for (; count > 0; --count) {
      barriers.add([this, number = ++readers](const Result<>&) { released.push_back(number); }, now);
    }
  }

  ReadBarriers::Clock::time_point now = ReadBarriers::Clock::now();
  std::vector<std::uint64_t> asked;
  std::vector<int> released;
  int readers = 0;
  ReadBarriers barriers{[this](std::uint64_t request) { asked.push_back(request); }, 10s, 100ms};
};

TEST(ReadBarriers, KeepMoreRequestsInFlightOnALongerLink) {
  for (const auto& [latency, in_flight] :
       {std::pair{300us, 1U}, std::pair{1900us, 1U}, std::pair{4000us, 4U}, std::pair{80'000us, 32U}}) {
    TimedBarriers link(latency);
    link.add(100);
    EXPECT_EQ(link.asked.size(), in_flight) << latency.count();
  }
}

TEST(ReadBarriers, ReleaseNoReaderThatArrivedAfterTheAnsweredRequest) {
  TimedBarriers link(3ms);
  link.add(5);
  ASSERT_EQ(link.asked, (std::vector<std::uint64_t>{2, 3, 4}));
  link.now += 3ms;
  link.barriers.answered(3, 0, link.now);  // The response to 2 is lost.
  EXPECT_EQ(link.released, (std::vector<int>{1, 2}));
  link.add(2);
  EXPECT_EQ(link.asked, (std::vector<std::uint64_t>{2, 3, 4, 5, 6})) << "the response retires both requests";
  link.barriers.answered(2, 0, link.now);
  link.barriers.answered(4, 0, link.now);
  EXPECT_EQ(link.released, (std::vector<int>{1, 2, 3}));
  link.barriers.answered(5, 9, link.now);
  EXPECT_EQ(link.released.size(), 3U) << "entry 9 is not applied";
  link.barriers.applied(9);
  EXPECT_EQ(link.released, (std::vector<int>{1, 2, 3, 4, 5}));
}

TEST(ReadBarriers, RetryByTheAgeOfTheOldestRequest) {
  TimedBarriers link(10ms);
  link.add(1);
  link.now += 90ms;
  link.add(1);
  link.barriers.tick(link.now);
  EXPECT_EQ(link.asked.size(), 2U);
  link.barriers.tick(link.now + 10ms);
  EXPECT_EQ(link.asked.size(), 3U);
  link.barriers.tick(link.now + 60ms);
  EXPECT_EQ(link.asked.size(), 3U) << "the retry gets its own time";
}

TEST(RaftLog, SaysWhyItCantBeOpened) {
  const TempDirectory directory;
  const LogSet::Drive drive{.index = DriveIndex{0}, .directory = directory.path()};
  const auto set = LogSet::open({.drives = {drive}, .drive_count = 1});
  ASSERT_TRUE(set);
  std::filesystem::create_directories(raft_path(drive.directory).parent_path());
  std::ofstream(raft_path(drive.directory)) << "not a directory";
  const auto log = RaftLog::open(**set, {drive}, {}, {});
  EXPECT_EQ(log.code(), Errc::io_error);
  EXPECT_NE(log.error().detail.find("no copy of the log can be read"), std::string::npos) << log.error().detail;
}

/// A single-member log, and a state that applies nothing until the test allows it.
class LaggingState : public testing::Test {
 protected:
  static constexpr std::uint64_t kBegun = 1;  // The entry that its cluster begins after.

  LaggingState() {
    open();
    const std::uint64_t member = 1;
    EXPECT_EQ(firn_raft_begin(raft_, member, &member, 1, kBegun), nullptr);
    start(2ms);
  }
  ~LaggingState() override {
    close();
    EXPECT_EQ(failure_, "");
  }

  /// Lets a learner in, and starts again with a state that has none of the entries and takes none.
  void restart_after_a_change_of_members(std::chrono::milliseconds tick) {
    wait_for([&] { return status().leads; });
    firn_raft_change(raft_, kFirnRaftAddLearner, 2);
    wait_for([&] {
      FirnRaftStatus status{};
      return firn_raft_status(raft_, &status, nullptr, 0) == 2;
    });
    close();
    takes_ = false;
    last_ = kBegun;
    open();
    start(tick);
  }

  /// Starts from the log's files as they are now, after `change`, and with a state that has none of the entries.
  void restart_after_a_crash(const std::function<void(const std::filesystem::path&)>& change) {
    const std::filesystem::path crashed = directory_.path() / "crashed";
    std::filesystem::copy(directory_.path() / "raft", crashed);
    close();
    std::filesystem::remove_all(directory_.path() / "raft");
    change(crashed);
    std::filesystem::rename(crashed, directory_.path() / "raft");
    taken_.clear();
    last_ = kBegun;
    open();
    start(2ms);
  }

  FirnRaftStatus status() const {
    FirnRaftStatus status{};
    firn_raft_status(raft_, &status, nullptr, 0);
    return status;
  }
  static void wait_for(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + 60s;
    while (!holds() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(1ms);
    ASSERT_TRUE(holds());
  }
  /// Returns when it is committed.
  void write(const std::string& entry) {
    const std::uint64_t before = status().committed;
    const FirnRaftBytes bytes{reinterpret_cast<const std::uint8_t*>(entry.data()), entry.size()};
    firn_raft_propose(raft_, &bytes, 1);
    wait_for([&] { return status().committed > before; });
  }
  void take_all() {
    const std::lock_guard lock(mutex_);
    takes_ = true;
    wake_.notify_all();
  }
  std::size_t taken() {
    const std::lock_guard lock(mutex_);
    return taken_.size();
  }

  /// Waits until the log fails, and returns the reason. A failure is an error in a test that does not call this.
  std::string failure() {
    wait_for([&] {
      const std::lock_guard lock(mutex_);
      return !failure_.empty();
    });
    const std::lock_guard lock(mutex_);
    return std::exchange(failure_, {});
  }

  FirnRaft* raft_ = nullptr;
  std::mutex mutex_;
  std::vector<std::string> taken_;
  std::uint64_t last_ = kBegun;
  int calls_ = 0;

 private:
  void open() {
    const std::string path = (directory_.path() / "raft").string();
    const FirnRaftDrive drive{.drive = 0, .directory = path.c_str()};
    const FirnRaftCallbacks calls = callbacks();
    EXPECT_EQ(firn_raft_open(&drive, 1, 1 << 20, &calls, &raft_), nullptr);
  }
  void start(std::chrono::milliseconds tick) {
    const FirnRaftTimes times{
        .tick_ms = static_cast<std::uint64_t>(tick.count()), .heartbeat_ticks = 1, .election_ticks = 10};
    EXPECT_EQ(firn_raft_start(raft_, &times, kBegun, ++starts_), nullptr);
  }
  void close() {
    take_all();
    firn_raft_stop(raft_);
    firn_raft_close(raft_);
  }
  void fail(FirnRaftBytes why) {
    const std::lock_guard lock(mutex_);
    failure_.assign(reinterpret_cast<const char*>(why.data), why.size);
  }
  void take(const FirnRaftEntry* entries, std::size_t count) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return takes_; });
    ++calls_;
    for (const FirnRaftEntry& entry : std::span(entries, count)) {
      EXPECT_EQ(entry.index, ++last_);
      if (entry.data.size != 0) taken_.emplace_back(reinterpret_cast<const char*>(entry.data.data), entry.data.size);
    }
  }
  FirnRaftCallbacks callbacks() {
    return {.context = this,
            .committed = [](void* state, const FirnRaftEntry* entries,
                            std::size_t count) { static_cast<LaggingState*>(state)->take(entries, count); },
            .install = [](void*, std::uint64_t) { return false; },
            .read_ready = [](void*, std::uint64_t, std::uint64_t) {},
            .send = [](void*, std::uint64_t, FirnRaftBytes) {},
            .standing_changed = [](void*, bool, std::uint64_t, std::uint64_t) {},
            .dropped = [](void*) {},
            .snapshot_wanted = [](void*) {},
            .snapshot_offered = [](void*, std::uint64_t, std::uint64_t, FirnRaftBytes) {},
            .tick = [](void*) {},
            .failed = [](void* state, FirnRaftBytes why) { static_cast<LaggingState*>(state)->fail(why); },
            .drive_lost = [](void*, std::uint16_t, FirnRaftBytes) { return true; },
            .drive_full = [](void*, std::uint16_t) { return false; },
            .stopping = [](void*) { return false; }};
  }

  TempDirectory directory_;
  std::condition_variable wake_;
  std::string failure_;
  bool takes_ = false;
  std::uint64_t starts_ = 0;
};

TEST_F(LaggingState, HasFewEntriesWaitInMemoryAndGetsTheRestFromTheLog) {
  constexpr int kEntries = 60;
  wait_for([&] { return status().leads; });
  std::vector<std::string> written;
  for (int i = 0; i < kEntries; ++i) {
    written.push_back("entry " + std::to_string(i));
    write(written.back());
  }
  take_all();
  wait_for([&] { return taken() == kEntries; });
  const std::lock_guard lock(mutex_);
  EXPECT_EQ(taken_, written);
  // Entries were committed singly. Those queued in memory arrive singly, and the others in batches.
  EXPECT_LT(calls_, kEntries / 2);
}

// Raft loads all entries that it considers unapplied, and does not campaign if they include a membership change. An
// election therefore shows that it did not scan the state's backlog.
TEST_F(LaggingState, IsNotLookedThroughBeforeAnElection) {
  restart_after_a_change_of_members(2ms);
  wait_for([&] { return status().leads; });
}

TEST_F(LaggingState, IsNotLookedThroughWhenLeadershipIsHandedOverRightAfterAStart) {
  restart_after_a_change_of_members(1h);  // No tick, and so no election, precedes the message.
  // MsgTimeoutNow (14) to member 1 from 2, in term 9, as eraftpb.proto numbers the fields.
  constexpr std::uint8_t kTakeOver[] = {1 << 3, 14, 2 << 3, 1, 3 << 3, 2, 4 << 3, 9};
  firn_raft_receive(raft_, {kTakeOver, sizeof kTakeOver});
  wait_for([&] { return status().leads; });
}

TEST_F(LaggingState, TakesNoMessageOfAnotherHistory) {
  restart_after_a_change_of_members(1h);
  // As above, but in term 2^32 + 9, and then in term 9.
  constexpr std::uint8_t kOther[] = {1 << 3, 14, 2 << 3, 1, 3 << 3, 2, 4 << 3, 0x89, 0x80, 0x80, 0x80, 0x10};
  constexpr std::uint8_t kOwn[] = {1 << 3, 14, 2 << 3, 1, 3 << 3, 2, 4 << 3, 9};
  firn_raft_receive(raft_, {kOther, sizeof kOther});
  firn_raft_receive(raft_, {kOwn, sizeof kOwn});
  wait_for([&] { return status().leads; });
  EXPECT_EQ(history_of(status().term), 0u);
}

TEST_F(LaggingState, ComesBackFromALogWhoseNextFileFoundNoSpace) {
  wait_for([&] { return status().committed == kBegun + 1; });  // Each leader begins with an empty entry.
  write("entry");
  restart_after_a_crash([](const std::filesystem::path& log) {
    ASSERT_TRUE(exists(log / "0000000000000001.raftlog"));
    for (const char* next : {"0000000000000002.raftlog", "0000000000000002.rewrite"}) std::ofstream(log / next).flush();
  });
  wait_for([&] { return status().committed == kBegun + 3; });
  write("another");
  wait_for([&] { return taken() == 2; });
  EXPECT_EQ(taken_, (std::vector<std::string>{"entry", "another"}));
}

TEST_F(LaggingState, FailsWithAdviceWhenTheLogHasLostWhatItAcknowledged) {
  restart_after_a_change_of_members(1h);
  // MsgHeartbeat (8) to member 1 from 2, in term 9, with entries up to 100 committed.
  constexpr std::uint8_t kAhead[] = {1 << 3, 8, 2 << 3, 1, 3 << 3, 2, 4 << 3, 9, 8 << 3, 100};
  firn_raft_receive(raft_, {kAhead, sizeof kAhead});
  const std::string why = failure();
  EXPECT_NE(why.find("older than what it has acknowledged"), std::string::npos) << why;
  EXPECT_NE(why.find("move `meta` away"), std::string::npos) << why;
}

class Membership : public testing::Test {
 protected:
  using Clock = MembershipKeeper::Clock;
  static FirnRaftMember member(std::uint64_t id, bool voter, bool active = true, std::uint64_t matched = 5'000) {
    return {.id = id, .matched = matched, .voter = voter, .active = active, .needs_snapshot = false, .snapshot = 0};
  }
  std::optional<MembershipKeeper::Change> look(const std::vector<FirnRaftMember>& members) {
    return keeper_.look(true, members, 5'000, now_);
  }
  MembershipKeeper keeper_{{.voters_max = 3, .voter_lost_after = 5min}};
  Clock::time_point now_ = Clock::now();
};

TEST_F(Membership, MakesACloseLearnerAVoterWhileThereAreTooFew) {
  EXPECT_EQ(look({member(1, true), member(2, true), member(3, false)}),
            (MembershipKeeper::Change{kFirnRaftAddVoter, 3}));
  EXPECT_EQ(look({member(1, true), member(2, true), member(3, false, true, 100)}), std::nullopt);
  EXPECT_EQ(look({member(1, true), member(2, true), member(3, false, false)}), std::nullopt);
  EXPECT_EQ(look({member(1, true), member(2, true), member(3, true), member(4, false)}), std::nullopt);
}

TEST_F(Membership, HasFiveVotersOnceThereAreFiveMembers) {
  MembershipKeeper keeper({});
  std::vector members{member(1, true), member(2, true), member(3, true), member(4, false)};
  EXPECT_EQ(keeper.look(true, members, 5'000, now_), std::nullopt);
  members.push_back(member(5, true));
  EXPECT_EQ(keeper.look(true, members, 5'000, now_), (MembershipKeeper::Change{kFirnRaftAddVoter, 4}));
}

TEST_F(Membership, ReplacesAVoterThatStaysSilentOnlyWhenAnotherIsThere) {
  const auto silent = [](bool learner_active) {
    return std::vector{member(1, true), member(2, true), member(3, true, false), member(4, false, learner_active)};
  };
  EXPECT_EQ(look(silent(true)), std::nullopt);
  now_ += 4min;
  EXPECT_EQ(look(silent(true)), std::nullopt);
  now_ += 2min;
  EXPECT_EQ(look(silent(false)), std::nullopt);
  EXPECT_EQ(look(silent(true)), (MembershipKeeper::Change{kFirnRaftAddLearner, 3}));
}

TEST_F(Membership, LetsAWipedNodeInUnderItsNewNumberAlone) {
  constexpr std::uint64_t kOld = 3, kNew = 77ULL << 32 | 3;
  const std::vector before{member(1, true), member(kOld, true, false)};
  (void)look(before);
  EXPECT_EQ(keeper_.admit(before, kNew, now_), std::nullopt) << "it may just have ended";
  now_ += 5s;
  EXPECT_EQ(keeper_.admit(before, kNew, now_), (MembershipKeeper::Change{kFirnRaftRemove, kOld}));
  EXPECT_EQ(keeper_.admit({member(1, true)}, kNew, now_), (MembershipKeeper::Change{kFirnRaftAddLearner, kNew}));
  EXPECT_EQ(keeper_.admit({member(1, true), member(kNew, false)}, kNew, now_), std::nullopt);
}

TEST_F(Membership, KeepsANodeThatIsThereWhenAnotherMachineHasItsNumber) {
  constexpr std::uint64_t kThere = 77ULL << 32 | 3;
  const std::vector members{member(1, true), member(kThere, true)};
  (void)look(members);
  now_ += 5s;
  (void)look(members);
  now_ += 1s;
  // Between two heartbeats Raft calls it inactive.
  const std::vector between{member(1, true), member(kThere, true, false)};
  for (const std::uint64_t other : {70ULL << 32 | 3, 80ULL << 32 | 3}) {
    EXPECT_EQ(keeper_.admit(between, other, now_), std::nullopt);
  }
}

}  // namespace
}  // namespace firn::metadata
