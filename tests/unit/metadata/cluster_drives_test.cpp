#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <fstream>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "files/crash_point.h"
#include "firn/base/wait_on.h"
#include "test_cluster.h"

namespace {

std::atomic<bool> syncs_fail{false};

/// Blocks syncs of files in a folder for this object's lifetime.
class Hanging {
 public:
  explicit Hanging(const std::filesystem::path& folder) { set(folder.string() + "/"); }
  ~Hanging() { set({}); }
  Hanging(const Hanging&) = delete;
  Hanging& operator=(const Hanging&) = delete;

  static bool has(int file) {
    const std::lock_guard lock(mutex_);
    std::error_code gone;
    return !folder_.empty() &&
           std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), gone).string().starts_with(folder_);
  }

 private:
  static void set(std::string folder) {
    const std::lock_guard lock(mutex_);
    folder_ = std::move(folder);
  }
  static inline std::mutex mutex_;
  static inline std::string folder_;
};

}  // namespace

/// Overrides the C library's function for the whole process.
extern "C" int fdatasync(int file) {
  while (Hanging::has(file)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  if (!syncs_fail) return static_cast<int>(::syscall(SYS_fdatasync, file));
  errno = EIO;
  return -1;
}

/// The log of a cluster's node on drives that fail, vanish and lie.
namespace firn::metadata {
namespace {

namespace fs = std::filesystem;

class ClusterDrives : public testing::Test {
 protected:
  ClusterDrives() : cluster_(1) {
    cluster_.options.local.flush_at_stop = false;  // Keeps acknowledged writes only in the log.
    cluster_.begin(1);
  }

  void put(int from, int to, std::size_t bytes = 100) {
    for (int i = from; i < to; ++i) {
      const Result<> done =
          cluster_.run(cluster_.client(1).put_config("k" + std::to_string(i), std::string(bytes, 'x')));
      ASSERT_TRUE(done) << done.error().detail;
    }
  }
  void expect_all(int count) {
    for (int i = 0; i < count; ++i) {
      const Result<std::string> found = cluster_.run(cluster_.client(1).find_config("k" + std::to_string(i)));
      ASSERT_TRUE(found) << i << ": " << found.error().detail;
    }
  }
  void restart() {
    cluster_.stop(1);
    const Result<> started = cluster_.start(1);
    ASSERT_TRUE(started) << started.error().detail;
  }
  std::size_t members() { return cluster_.node(1).status().members.size(); }
  fs::path log_of(std::uint16_t drive) { return cluster_.drive(1, drive) / "meta" / "raft"; }
  /// How many files of the drive's log this process has open, deleted ones too.
  std::size_t open_files_of(std::uint16_t drive) {
    std::size_t open = 0;
    for (const fs::directory_entry& file : fs::directory_iterator("/proc/self/fd")) {
      std::error_code gone;
      open += fs::read_symlink(file, gone).string().starts_with(log_of(drive).string() + "/");
    }
    return open;
  }
  std::map<std::string, std::uintmax_t> files_of(std::uint16_t drive) {
    std::map<std::string, std::uintmax_t> sizes;
    for (const fs::directory_entry& file : fs::directory_iterator(log_of(drive))) {
      sizes[file.path().filename()] = file.file_size();
    }
    return sizes;
  }
  /// Changes a byte of the log's newest file, `back` bytes before the end of what was written.
  void flip(std::uint16_t drive, std::size_t back) {
    fs::path newest;
    for (const fs::directory_entry& file : fs::directory_iterator(log_of(drive))) {
      if (file.path().extension() == ".raftlog" && file.path() > newest) newest = file.path();
    }
    std::string bytes;
    {
      std::ifstream in(newest, std::ios::binary);
      bytes.assign(std::istreambuf_iterator<char>(in), {});
    }
    const std::size_t end = bytes.find_last_not_of('\0');
    ASSERT_TRUE(end != std::string::npos && end > back);
    bytes[end - back] = static_cast<char>(bytes[end - back] ^ 0x10);
    std::ofstream(newest, std::ios::binary) << bytes;
  }

  TestCluster cluster_;
};

TEST_F(ClusterDrives, ADriveWhoseLogCantBeWrittenLeavesAndNothingAcknowledgedIsLost) {
  put(0, 5);
  fs::remove_all(log_of(0));
  // The next file of the log can't be made there.
  put(5, 40, 100 << 10);
  EXPECT_EQ(members(), 1u);
  EXPECT_TRUE(cluster_.wait_until([this] { return open_files_of(0) == 0; }))
      << "what was deleted still takes its space";
  restart();
  expect_all(40);
  EXPECT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
}

TEST_F(ClusterDrives, ANodeStopsThoughNothingCanBeSyncedAnyMore) {
  put(0, 5);
  syncs_fail = true;
  cluster_.stop(1);
  syncs_fail = false;
  ASSERT_TRUE(cluster_.start(1));
  expect_all(5);
}

TEST_F(ClusterDrives, ADriveThatLeavesHasNoFileOfTheLogOpenAndEachAsItWas) {
  put(0, 5);
  ASSERT_GT(open_files_of(0), 0u);
  const auto files = files_of(0);
  cluster_.node(1).drive_failed(DriveIndex{0});
  EXPECT_TRUE(cluster_.wait_until([this] { return members() == 1 && open_files_of(0) == 0; }));
  EXPECT_EQ(files_of(0), files) << "a drive that failed was written to";
  put(5, 10);
  restart();
  expect_all(10);
  EXPECT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
}

/// A file system of its own on a folder, so small that it runs full.
class SmallFileSystem {
 public:
  explicit SmallFileSystem(fs::path folder) : folder_(std::move(folder)) {
    there_ = ::mount("firn-test", folder_.c_str(), "tmpfs", 0, "size=24m") == 0;
  }
  ~SmallFileSystem() {
    if (there_) ::umount2(folder_.c_str(), MNT_DETACH);
  }
  SmallFileSystem(const SmallFileSystem&) = delete;
  SmallFileSystem& operator=(const SmallFileSystem&) = delete;
  bool there() const { return there_; }

 private:
  const fs::path folder_;
  bool there_ = false;
};

TEST_F(ClusterDrives, AFullDriveIsLetGoOfWhenItLeavesAndKeptWhenTheNodeStops) {
  put(0, 5);
  cluster_.stop(1);
  const SmallFileSystem small(cluster_.drive(1, 0));
  if (!small.there()) GTEST_SKIP() << "file systems can't be mounted here";
  ASSERT_TRUE(cluster_.start(1));
  ASSERT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
  const auto fill = [&] {
    std::ofstream file(cluster_.drive(1, 0) / "filler", std::ios::binary);
    const std::string block(1 << 20, 'x');
    while (file.write(block.data(), static_cast<std::streamsize>(block.size())).flush()) {
    }
  };
  const auto begin_put = [this](int i) {
    return begin_on(cluster_.runtime().io(0),
                    cluster_.client(1).put_config("k" + std::to_string(i), std::string(100 << 10, 'x')));
  };
  fill();
  std::vector<std::future<Result<>>> waiting;
  for (int i = 5; i < 40; ++i) waiting.push_back(begin_put(i));
  EXPECT_EQ(waiting.back().wait_for(std::chrono::seconds(1)), std::future_status::timeout) << "it is not full";
  cluster_.stop(1);
  waiting.clear();
  fs::remove(cluster_.drive(1, 0) / "filler");
  ASSERT_TRUE(cluster_.start(1));
  EXPECT_EQ(members(), 2u) << "a full drive was taken for a bad one";

  fill();
  for (int i = 5; i < 40; ++i) waiting.push_back(begin_put(i));
  EXPECT_EQ(waiting.back().wait_for(std::chrono::seconds(1)), std::future_status::timeout) << "it is not full";
  cluster_.node(1).drive_failed(DriveIndex{0});
  EXPECT_EQ(waiting.back().wait_for(std::chrono::seconds(60)), std::future_status::ready);
  fs::remove(cluster_.drive(1, 0) / "filler");
  for (auto& done : waiting) EXPECT_TRUE(done.get());
  expect_all(40);
  cluster_.stop(1);
}

TEST_F(ClusterDrives, ALogThatIsGoneOnOneDriveIsFilledFromTheOther) {
  for (const std::uint16_t gone : {0, 1}) {
    put(gone * 20, gone * 20 + 20);
    cluster_.stop(1);
    fs::remove_all(log_of(gone));
    ASSERT_TRUE(cluster_.start(1));
    expect_all(gone * 20 + 20);
    // The newly filled drive suffices on its own.
    EXPECT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
    cluster_.node(1).drive_failed(DriveIndex{static_cast<std::uint16_t>(1 - gone)});
    EXPECT_TRUE(cluster_.wait_until([this] { return members() == 1; }));
    restart();
    expect_all(gone * 20 + 20);
    EXPECT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
  }
}

TEST_F(ClusterDrives, ADamagedCopyOfTheLogIsFoundOutWhereverTheDamageIs) {
  int count = 0;
  for (const std::uint16_t damaged : {0, 1}) {
    for (const std::size_t back : {2, 150, 2'000}) {
      put(count, count + 20);
      count += 20;
      cluster_.stop(1);
      flip(damaged, back);
      const Result<> started = cluster_.start(1);
      ASSERT_TRUE(started) << started.error().detail;
      expect_all(count);
      EXPECT_TRUE(cluster_.wait_until([this] { return members() == 2; }));
    }
  }
}

TEST_F(ClusterDrives, HaveNoFileOfTheLogOpenWhenAllItsCopiesAreDamaged) {
  put(0, 20, 10 << 10);
  cluster_.stop(1);
  for (const std::uint16_t drive : {0, 1}) flip(drive, 50'000);
  const Result<> started = cluster_.start(1);
  EXPECT_EQ(open_files_of(0) + open_files_of(1), 0u) << "the next to open them would be refused";
  ASSERT_FALSE(started);
  EXPECT_NE(started.error().detail.find("copies of the log are damaged"), std::string::npos) << started.error().detail;
}

/// Its own vote would wait for its drives, and the other's is not enough.
TEST(ClusterLeader, WhoseDrivesHangLeadsOnUnlessTheOthersCanElectOneByThemselves) {
  TestCluster cluster(3);
  cluster.options.election_ticks = 100;  // An isolated leader steps down after this, and none could succeed it.
  cluster.begin(3);
  const std::uint32_t first = cluster.leader();
  ASSERT_NE(first, 0u);
  ASSERT_TRUE(cluster.run(cluster.client(first).put_config("name", "value")));
  const NodeId away{first % 3 + 1};
  cluster.network().cut_off(away, 3);
  ASSERT_TRUE(cluster.wait_until([&] {
    const std::vector<Node::Member> members = cluster.node(first).members();
    return !std::ranges::find(members, away, &Node::Member::node)->recently_heard;
  }));
  std::future<Result<>> waiting;
  {
    const Hanging drive(cluster.drive(first, 0));
    waiting = begin_on(cluster.runtime().io(0), cluster.client(first).put_config("name", "other"));
    EXPECT_EQ(waiting.wait_for(std::chrono::seconds(5)), std::future_status::timeout);
    EXPECT_TRUE(cluster.node(first).is_leader());
    cluster.network().heal();
    EXPECT_TRUE(cluster.wait_until([&] { return !cluster.node(first).is_leader(); }));
  }
  EXPECT_TRUE(waiting.get());
}

TEST(ClusterFollower, WhoseDrivesHangConfirmsNoLeader) {
  TestCluster cluster(3);
  cluster.options.election_ticks = 100;
  cluster.begin(3);
  const std::uint32_t leader = cluster.leader(), follower = leader % 3 + 1;
  ASSERT_NE(leader, 0u);
  cluster.network().cut_off(NodeId{follower % 3 + 1}, 3);
  std::future<Result<>> waiting;
  {
    const Hanging drive(cluster.drive(follower, 0));
    waiting = begin_on(cluster.runtime().io(0), cluster.client(leader).put_config("name", "value"));
    EXPECT_TRUE(cluster.wait_until([&] { return !cluster.node(leader).is_leader(); }));
    cluster.network().heal();
  }
  waiting.wait();
}

TEST(ClusterFollower, ConfirmsNoReadInATermThatIsNotOnItsDrives) {
  TestCluster cluster(3);
  cluster.options.tick = std::chrono::milliseconds(200);  // Until one has passed, a write does not count as hanging.
  cluster.begin(3);
  const std::uint32_t first = cluster.leader(), second = first % 3 + 1;
  ASSERT_NE(first, 0u);
  const NodeId follower{second % 3 + 1};
  ASSERT_TRUE(cluster.run(cluster.client(follower.value).barrier()));
  cluster.network().cut_off(follower, 3);
  ASSERT_TRUE(cluster.hand_over(NodeId{first}, NodeId{second}));
  ASSERT_TRUE(cluster.run(cluster.client(second).barrier()));
  const Hanging drive(cluster.drive(follower.value, 0));
  const std::uint64_t before = cluster.network().sent_by(follower);
  cluster.network().heal();
  constexpr std::uint32_t kReads = 100;
  for (std::uint32_t i = 0; i < kReads; ++i) ASSERT_TRUE(cluster.run(cluster.client(second).barrier()));
  EXPECT_LT(cluster.network().sent_by(follower) - before, kReads / 5);
}

TEST_F(ClusterDrives, DrivesOfAnotherNodeAreRefused) {
  cluster_.stop(1);
  TestCluster other(2);
  other.begin(1);
  other.stop(1);
  for (std::uint16_t i = 0; i < 2; ++i) {
    fs::create_directories(other.drive(2, i).parent_path());
    fs::rename(other.drive(1, i), other.drive(2, i));
  }
  EXPECT_EQ(other.start(2).code(), Errc::invalid_argument);
}

/// The first installation of a wiped node's snapshot fails on both drives, as if the process had crashed there.
TEST(ClusterSnapshot, ThatWasCutShortIsPutInPlaceByTheNextStart) {
  TestCluster cluster(3);
  cluster.options.entries_kept = 10;
  const CrashHook block = [&](const char* point) {
    if (std::string_view(point) != "snapshot: old state removed") return;
    for (std::uint16_t i = 0; i < 2; ++i) {
      fs::create_directories(cluster.drive(3, i) / "meta" / "state" / "in-the-way");
    }
  };
  crash_hook.store(&block);
  cluster.begin(3);
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(cluster.run(cluster.client(1).put_config("k" + std::to_string(i), "value")));
  }
  cluster.wipe(3);
  ASSERT_TRUE(cluster.join(3));
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(3).status().failed; }));
  cluster.stop(3);
  crash_hook.store(nullptr);
  const Result<> started = cluster.start(3);
  ASSERT_TRUE(started) << started.error().detail;
  for (int i = 0; i < 30; ++i) {
    const Result<std::string> found = cluster.run(cluster.client(3).find_config("k" + std::to_string(i)));
    EXPECT_TRUE(found) << i;
  }
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.voters() == 3; }));
}

/// Changes a byte in the midst of each table and blob file of some size. How many there are.
int damage_state(const fs::path& drive) {
  int damaged = 0;
  for (const fs::directory_entry& entry : fs::directory_iterator(drive / "meta" / "state")) {
    const bool is_table = entry.path().extension() == ".sst" || entry.path().extension() == ".blob";
    std::error_code gone;  // An obsolete file may be deleted at any time.
    const auto bytes = entry.file_size(gone);
    if (!is_table || gone || bytes < 64 << 10) continue;
    const auto middle = static_cast<std::streamoff>(bytes / 2);
    std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
    if (!file) continue;
    file.seekg(middle);
    const auto byte = static_cast<char>(file.get() ^ 0x10);
    file.seekp(middle);
    file.put(byte);
    ++damaged;
  }
  return damaged;
}

/// Waits until the nodes' sets of state files are stable for a second. A compaction would delete a damaged file.
bool settle(TestCluster& cluster, std::initializer_list<std::uint32_t> nodes) {
  std::set<fs::path> files;
  auto since = std::chrono::steady_clock::now();
  return cluster.wait_until([&] {
    std::set<fs::path> found;
    for (const std::uint32_t node : nodes) {
      for (const auto& entry : fs::directory_iterator(cluster.drive(node, 0) / "meta" / "state")) found.insert(entry);
    }
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(files, found) != found) since = now;
    return now - since > std::chrono::seconds(1);
  });
}

TEST(ClusterSnapshot, IsWholeThoughACopyOfTheStateIsDamaged) {
  TestCluster cluster(3);
  cluster.options.entries_kept = 10;
  cluster.begin(3);
  std::mt19937 random(1);
  for (int i = 0; i < 30; ++i) {
    std::string value(50'000, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    ASSERT_TRUE(cluster.run(cluster.client(1).put_config("k" + std::to_string(i), value)));
  }
  cluster.wipe(3);
  for (const std::uint32_t node : {1U, 2U}) {
    ASSERT_TRUE(cluster.wait_until([&] { return cluster.node(node).status().persisted_index >= 25; }));
  }
  ASSERT_TRUE(settle(cluster, {1, 2}));
  // Either may be the leader when the third joins.
  for (const std::uint32_t node : {1U, 2U}) ASSERT_GT(damage_state(cluster.drive(node, 0)), 0);
  ASSERT_TRUE(cluster.join(3));
  EXPECT_TRUE(cluster.wait_until([&] { return cluster.node(3).status().applied_index >= 30; }));
  EXPECT_GE(cluster.node(1).status().copies_repaired + cluster.node(2).status().copies_repaired, 1U);
}

}  // namespace
}  // namespace firn::metadata
