#include <firn_raft.h>
#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <source_location>
#include <thread>

#include "test_node.h"

namespace {

std::mutex hang_mutex;
std::condition_variable hang_ended;
std::string hung_folder;  ///< Syncs of files below it don't return. Empty: none.

}  // namespace

/// Overrides the C library's function for the whole process. These tests need fast drives, and simulate no power loss.
extern "C" int fdatasync(int file) {
  std::error_code gone;
  const std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), gone);
  std::unique_lock lock(hang_mutex);
  hang_ended.wait(lock, [&] { return hung_folder.empty() || !path.starts_with(hung_folder); });
  return 0;
}

/// Members of one log in one process, on drives that don't answer.
namespace firn::metadata {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kBegun = 1;  // The entry that their cluster begins after.
constexpr std::size_t kMiB = 1 << 20;

/// No sync of a file below the folder returns while this lives.
class Hang {
 public:
  explicit Hang(const std::filesystem::path& folder) { set(folder.string() + "/"); }
  ~Hang() { set(""); }
  Hang(const Hang&) = delete;
  Hang& operator=(const Hang&) = delete;

 private:
  static void set(std::string folder) {
    const std::lock_guard lock(hang_mutex);
    hung_folder = std::move(folder);
    hang_ended.notify_all();
  }
};

void wait_for(const std::function<bool()>& holds, std::source_location caller = std::source_location::current()) {
  const auto end = std::chrono::steady_clock::now() + 60s;
  while (!holds() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(1ms);
  ASSERT_TRUE(holds()) << "in line " << caller.line();
}

class Members : public testing::Test {
 protected:
  ~Members() override {
    for (const auto& member : all_) firn_raft_stop(member->raft);
    for (const auto& member : all_) firn_raft_close(std::exchange(member->raft, nullptr));
  }

  /// Creates `count` voters with two drives each, and starts the first `started`. The first becomes leader.
  void begin(std::uint64_t count, std::uint64_t started) {
    std::vector<std::uint64_t> voters;
    for (std::uint64_t id = 1; id <= count; ++id) voters.push_back(id);
    for (std::uint64_t id = 1; id <= started; ++id) all_.push_back(std::make_unique<Member>(*this));
    for (std::uint64_t id = 1; id <= started; ++id) {
      const std::string paths[] = {(folder(id) / "0").string(), (folder(id) / "1").string()};
      const FirnRaftDrive drives[] = {{.drive = 0, .directory = paths[0].c_str()},
                                      {.drive = 1, .directory = paths[1].c_str()}};
      const FirnRaftCallbacks calls = callbacks(member(id));
      ASSERT_EQ(firn_raft_open(drives, 2, 32 * kMiB, &calls, &member(id).raft), nullptr);
      ASSERT_EQ(firn_raft_begin(member(id).raft, id, voters.data(), count, kBegun), nullptr);
    }
    for (std::uint64_t id = 1; id <= started; ++id) {
      const FirnRaftTimes times{.tick_ms = 10, .heartbeat_ticks = 2, .election_ticks = id == 1 ? 200U : 1'000U};
      ASSERT_EQ(firn_raft_start(member(id).raft, &times, kBegun, 1), nullptr);
    }
  }

  std::filesystem::path folder(std::uint64_t id) const { return directory_.path() / std::to_string(id); }
  FirnRaftStatus status(std::uint64_t id) {
    FirnRaftStatus status{};
    firn_raft_status(member(id).raft, &status, nullptr, 0);
    return status;
  }
  void propose(std::uint64_t id, const std::string& entry) {
    const FirnRaftBytes bytes{reinterpret_cast<const std::uint8_t*>(entry.data()), entry.size()};
    firn_raft_propose(member(id).raft, &bytes, 1);
  }
  void receive(std::uint64_t id, const std::string& message) {
    firn_raft_receive(member(id).raft, {reinterpret_cast<const std::uint8_t*>(message.data()), message.size()});
  }
  /// Whether the member has dropped proposals.
  bool has_dropped(std::uint64_t id) { return member(id).dropped; }
  /// How many entries it has handed on: those that are committed, and on its drives.
  std::size_t taken(std::uint64_t id) { return member(id).taken; }
  std::size_t drives(std::uint64_t id) { return firn_raft_drives(member(id).raft, nullptr, 0); }
  void stop(std::uint64_t id) { firn_raft_stop(member(id).raft); }

 private:
  struct Member {
    explicit Member(Members& members) : others(members) {}
    Members& others;
    FirnRaft* raft = nullptr;
    std::atomic<bool> dropped{false};
    std::atomic<std::size_t> taken{0};
  };
  Member& member(std::uint64_t id) { return *all_.at(id - 1); }

  static FirnRaftCallbacks callbacks(Member& own) {
    return {.context = &own,
            .committed = [](void* member, const FirnRaftEntry*,
                            std::size_t count) { static_cast<Member*>(member)->taken += count; },
            .install = [](void*, std::uint64_t) { return false; },
            .read_ready = [](void*, std::uint64_t, std::uint64_t) {},
            .send =
                [](void* from, std::uint64_t to, FirnRaftBytes message) {
                  Members& members = static_cast<Member*>(from)->others;
                  if (to <= members.all_.size()) firn_raft_receive(members.member(to).raft, message);
                },
            .standing_changed = [](void*, bool, std::uint64_t, std::uint64_t) {},
            .dropped = [](void* member) { static_cast<Member*>(member)->dropped = true; },
            .snapshot_wanted = [](void*) {},
            .snapshot_offered = [](void*, std::uint64_t, std::uint64_t, FirnRaftBytes) {},
            .tick = [](void*) {},
            .failed = [](void*, FirnRaftBytes) {},
            .drive_lost = [](void*, std::uint16_t, FirnRaftBytes) { return true; },
            .drive_full = [](void*, std::uint16_t) { return false; },
            .stopping = [](void*) { return false; }};
  }

  TempDirectory directory_;
  std::vector<std::unique_ptr<Member>> all_;
};

TEST_F(Members, ALeaderTakesNoMoreThanItsDrivesMayBeBehindThoughTheOthersCommit) {
  begin(3, 3);
  wait_for([&] { return status(1).leads && status(1).committed > kBegun; });
  {
    const Hang hang(folder(1));
    const std::string entry(kMiB, 'x');
    for (int i = 0; i < 100; ++i) propose(1, entry);
    wait_for([&] { return has_dropped(1); });
    const std::uint64_t last = status(1).last;
    EXPECT_LE(last, kBegun + 1 + 64);
    wait_for([&] { return status(2).committed >= last; });
  }
  const std::uint64_t last = status(1).last;
  wait_for([&] {
    propose(1, "entry");
    return status(1).committed > last;
  });
}

TEST_F(Members, ADriveThatNeverAnswersLeavesAndALeaderWithOneHasHadAnotherLeadByThen) {
  begin(3, 3);
  wait_for([&] { return status(1).leads && taken(1) == 1 && taken(2) == 1; });
  const Hang hang(folder(1) / "1");
  propose(1, "entry");
  wait_for([&] { return status(2).leads || status(3).leads; });
  EXPECT_EQ(drives(1), 2u);
  EXPECT_EQ(taken(1), 1u);
  wait_for([&] { return drives(1) == 1; });
  wait_for([&] { return taken(1) == 3; });  // The other leader began with an empty entry.
  stop(1);
}

/// A field of a protobuf message.
std::string field(int number, std::string_view bytes) {
  std::string text{static_cast<char>(number << 3 | 2)};
  for (std::size_t size = bytes.size(); true; size >>= 7) {
    text += static_cast<char>((size & 0x7F) | (size > 0x7F ? 0x80 : 0));
    if (size <= 0x7F) return text.append(bytes);
  }
}
std::string field(int number, std::uint8_t value) { return {static_cast<char>(number << 3), static_cast<char>(value)}; }

TEST_F(Members, AFollowerTakesNoMoreThanItsDrivesMayBeBehindHoweverMuchTheLeaderSends) {
  begin(3, 1);
  const Hang hang(folder(1));
  constexpr std::uint8_t kTerm = 9, kEntries = 120;
  for (std::uint8_t last = kBegun; last <= kEntries; ++last) {
    // MsgAppend (3) to member 1 from 2 with one entry after `last`, as eraftpb.proto numbers the fields.
    const std::string entry =
        field(2, kTerm) + field(3, static_cast<std::uint8_t>(last + 1)) + field(4, std::string(kMiB, 'x'));
    receive(1, field(1, 3) + field(2, 1) + field(3, 2) + field(4, kTerm) + field(5, last == kBegun ? 1 : kTerm) +
                   field(6, last) + field(7, entry));
  }
  wait_for([&] { return status(1).last > 60; });
  std::this_thread::sleep_for(100ms);
  EXPECT_LE(status(1).last, kBegun + 16 + 64 + 1);
}

}  // namespace
}  // namespace firn::metadata
