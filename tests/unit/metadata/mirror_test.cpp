#include "store/state_mirror.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <condition_variable>
#include <fstream>
#include <functional>
#include <future>
#include <thread>

#include "files/posix_file.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "rows/bytes.h"
#include "store/mirror_file_system.h"
#include "store/rocks_store.h"
#include "store/state_guard.h"
#include "test_node.h"

namespace firn::metadata {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::IsEmpty;

/// A directory whose reads fail with EIO while `broken` says so, of files that were opened before, too, and that has no
/// space for anything while `full` does.
class FailingDirectory final : public StateDirectory {
 public:
  explicit FailingDirectory(const std::filesystem::path& path) : real_(*open_state_directory(path)) {}
  std::atomic<bool> broken{false};
  std::atomic<bool> full{false};
  std::atomic<bool> cold{false};        ///< Nothing is in the page cache.
  mutable std::atomic<int> refused{0};  ///< Calls that found no space.
  std::atomic<int> tables_opened{0};
  std::function<void()> before_digest;  ///< Run once, when a file is about to be compared.

  Result<std::unique_ptr<StateFile>> create(const std::string& name) override {
    TRY(find_space());
    return wrap(real_->create(name));
  }
  Result<std::unique_ptr<StateFile>> open(const std::string& name) override {
    if (is_table(name)) ++tables_opened;
    return wrap(real_->open(name));
  }
  Result<std::vector<std::string>> list() override { return real_->list(); }
  Result<std::uint64_t> size(const std::string& name) override { return real_->size(name); }
  Result<> remove(const std::string& name) override { return real_->remove(name); }
  Result<> rename(const std::string& from, const std::string& to) override { return real_->rename(from, to); }
  Result<> sync_names() override { return real_->sync_names(); }
  Result<std::uint64_t> xxh3_on_drive(const std::string& name, std::uint64_t bytes) override {
    if (before_digest) std::exchange(before_digest, nullptr)();
    return real_->xxh3_on_drive(name, bytes);
  }

 private:
  class File final : public StateFile {
   public:
    File(const FailingDirectory& directory, std::unique_ptr<StateFile> real)
        : directory_(directory), real_(std::move(real)) {}
    Result<> write(std::uint64_t offset, ByteView bytes) override {
      TRY(directory_.find_space());
      return real_->write(offset, bytes);
    }
    Result<> sync() override { return real_->sync(); }
    Result<> truncate(std::uint64_t bytes) override { return real_->truncate(bytes); }
    Result<std::size_t> read(std::uint64_t offset, MutableBytes bytes) const override {
      if (directory_.broken) return error(Errc::io_error, "broken");
      return real_->read(offset, bytes);
    }
    Result<std::size_t> read_cached(std::uint64_t offset, MutableBytes bytes) const override {
      // Where the tests' folders lie, in memory, the kernel has no such reads.
      return directory_.cold ? error(Errc::cancelled, "cold") : real_->read(offset, bytes);
    }

   private:
    const FailingDirectory& directory_;
    std::unique_ptr<StateFile> real_;
  };
  Result<> find_space() const {
    if (!full) return {};
    ++refused;
    return error(Errc::insufficient_storage, "full");
  }
  Result<std::unique_ptr<StateFile>> wrap(Result<std::unique_ptr<StateFile>> file) {
    if (!file) return file;
    return std::unique_ptr<StateFile>(std::make_unique<File>(*this, std::move(*file)));
  }

  std::unique_ptr<StateDirectory> real_;
};

/// Two members with a file that is complete and one that is being written, and a third drive to be filled.
class StateMirrorJoin : public testing::Test {
 protected:
  StateMirrorJoin() {
    for (std::uint16_t i = 0; i < 3; ++i) {
      directories.push_back(std::make_shared<FailingDirectory>(folder.path() / std::to_string(i)));
    }
    const auto lost_drive = [this](DriveIndex drive, const Error&) {
      lost.push_back(drive.value);
      mirror->drop(drive);
      return Result<>();
    };
    mirror = std::make_unique<StateMirror>(std::vector<StateMirror::Member>{member(0), member(1)},
                                           StateMirror::Events{.lost = lost_drive, .full = {}});
    EXPECT_TRUE((*mirror->create("000007.sst"))->append(as_bytes("a table")));
    writing = *mirror->create("MANIFEST-000001");
    EXPECT_TRUE(writing->append(as_bytes("first ")));
  }

  StateMirror::Member member(std::uint16_t drive) const { return {DriveIndex{drive}, directories[drive]}; }
  std::string content(std::uint16_t drive, const std::string& name) const {
    std::string text(100, '\0');
    const auto file = directories[drive]->open(name);
    if (!file) return "none";
    const auto count = (*file)->read(0, std::as_writable_bytes(std::span(text)));
    return text.substr(0, count.value_or(0));
  }

  TempDirectory folder;
  std::vector<std::shared_ptr<FailingDirectory>> directories;
  std::vector<int> lost;
  std::unique_ptr<StateMirror> mirror;
  std::unique_ptr<MirrorWriter> writing;
};

TEST_F(StateMirrorJoin, BlamesTheMemberThatCouldNotBeReadAndFillsFromAnother) {
  directories[0]->broken = true;
  EXPECT_EQ(mirror->join(member(2), {}).code(), Errc::drive_out);
  EXPECT_THAT(lost, ElementsAre(0));
  EXPECT_TRUE(mirror->join(member(2), {}));
  EXPECT_TRUE(writing->append(as_bytes("second")));
  EXPECT_EQ(content(2, "MANIFEST-000001"), "first second");
  EXPECT_EQ(content(2, "000007.sst"), "a table");
  EXPECT_THAT(lost, ElementsAre(0));
}

TEST_F(StateMirrorJoin, DoesNotReadFromAMemberThatLeftSinceTheLastWrite) {
  directories[0]->broken = true;
  mirror->drop(DriveIndex{0});
  EXPECT_TRUE(mirror->join(member(2), {}));
  EXPECT_EQ(content(2, "MANIFEST-000001"), "first ");
  EXPECT_THAT(lost, IsEmpty());
}

TEST_F(StateMirrorJoin, CopiesAFileBeingWrittenFromAMemberThatHasItAsItWasWritten) {
  std::ofstream(folder.path() / "0" / "MANIFEST-000001") << "worse ";
  EXPECT_TRUE(mirror->join(member(2), {}));
  EXPECT_TRUE(writing->append(as_bytes("second")));
  EXPECT_EQ(content(2, "MANIFEST-000001"), "first second");
}

TEST_F(StateMirrorJoin, KeepsTheLastMemberThoughItCantBeRead) {
  mirror->drop(DriveIndex{1});
  directories[0]->broken = true;
  EXPECT_EQ(mirror->join(member(2), {}).code(), Errc::durability_unavailable);
  EXPECT_THAT(lost, IsEmpty());
  EXPECT_EQ(mirror->members().size(), 1U);
}

TEST_F(StateMirrorJoin, ReadsFromAnotherMemberWhereOneFailsWhichLeaves) {
  const auto reader = *mirror->open("000007.sst");
  directories[0]->broken = true;
  std::string text(7, '\0');
  EXPECT_EQ(reader->read(0, std::as_writable_bytes(std::span(text))).value_or(0), text.size());
  EXPECT_EQ(text, "a table");
  EXPECT_THAT(lost, ElementsAre(0));
}

/// Between two instructions of an append there is time for a whole join: drives come and go until one has been there.
TEST_F(StateMirrorJoin, WaitsNoLongerForSpaceOnADriveThatHasLeft) {
  directories[1]->full = true;
  auto appended = std::async(std::launch::async, [this] { return writing->append(as_bytes("second")); });
  while (directories[1]->refused == 0) std::this_thread::yield();
  mirror->drop(DriveIndex{1});
  EXPECT_EQ(appended.wait_for(std::chrono::seconds(60)), std::future_status::ready);
  directories[1]->full = false;
  EXPECT_TRUE(appended.get());
  EXPECT_EQ(content(0, "MANIFEST-000001"), "first second");
  EXPECT_THAT(lost, IsEmpty());
}

TEST_F(StateMirrorJoin, KeepsDrivesThatAreFullWhenAStopComes) {
  directories[1]->full = true;
  mirror->stop_waiting();
  EXPECT_EQ(writing->append(as_bytes("second")).code(), Errc::insufficient_storage);
  EXPECT_EQ(writing->sync().code(), Errc::insufficient_storage) << "one copy lacks what was written";
  EXPECT_EQ(mirror->create("000009.sst").code(), Errc::insufficient_storage);
  EXPECT_THAT(lost, IsEmpty());
  EXPECT_EQ(mirror->members().size(), 2U);
}

TEST_F(StateMirrorJoin, GivesADriveEveryByteOfAFileThatGrowsMeanwhile) {
  constexpr int kJoins = 400;
  std::atomic<bool> stop{false};
  std::string written = "first ";
  std::thread writer([&] {
    for (unsigned i = 0; !stop; ++i) {
      const std::string record(1 + i % 7, static_cast<char>('a' + i % 26));
      written += record;
      ASSERT_TRUE(writing->append(as_bytes(record)));
    }
  });
  for (int i = 0; i < kJoins; ++i) {
    mirror->drop(DriveIndex{2});
    directories[2] = std::make_shared<FailingDirectory>(folder.path() / "2");
    ASSERT_TRUE(mirror->join(member(2), {}));
    // Two in a row: the second begins while the writer takes note of the first.
    mirror->drop(DriveIndex{1});
    directories[1] = std::make_shared<FailingDirectory>(folder.path() / "1");
    ASSERT_TRUE(mirror->join(member(1), {}));
    if (i == kJoins - 1) stop = true;
  }
  writer.join();
  for (std::uint16_t drive = 0; drive < 3; ++drive) {
    EXPECT_EQ(directories[drive]->xxh3_on_drive("MANIFEST-000001", written.size()).value_or(0), xxh3(as_bytes(written)))
        << "drive " << drive;
  }
}

TEST(StateGuardReadBack, SeesTheCopiesOfADriveThatJoinsMeanwhile) {
  TempDirectory folder;
  std::vector<std::shared_ptr<FailingDirectory>> directories;
  std::vector<StateMirror::Member> members;
  for (std::uint16_t i = 0; i < 2; ++i) {
    directories.push_back(std::make_shared<FailingDirectory>(folder.path() / std::to_string(i)));
    members.push_back({DriveIndex{i}, directories[i]});
  }
  StateMirror mirror({members[0]}, {});
  auto opened = RocksStore::open({.directory = kMirroredDirectory, .file_system = make_mirror_file_system(mirror)}, {});
  ASSERT_TRUE(opened) << opened.error().detail;
  const auto store = *std::move(opened);
  const RocksReader reader(*store, Wait::allowed);
  Transaction changes(reader);
  std::string body(300'000, '\0');  // More than the end that is compared when a drive joins.
  fill_random(std::as_writable_bytes(std::span(body)));
  changes.put(Family::config, "key", body);
  ASSERT_TRUE(store->commit(changes));
  ASSERT_TRUE(store->flush());
  std::string table;
  const std::vector<std::string> names = directories[0]->list().value();
  for (const std::string& name : names) {
    if (is_table(name) && *directories[0]->size(name) > body.size()) table = name;
  }
  ASSERT_NE(table, "");

  StateGuard guard(*store, mirror);
  directories[0]->before_digest = [&] {
    // As in maintenance: a drive joins with an old copy that has the right tail but is damaged.
    fs::copy_file(folder.path() / "0" / table, folder.path() / "1" / table);
    std::fstream(folder.path() / "1" / table, std::ios::in | std::ios::out | std::ios::binary).write("damaged", 7);
    EXPECT_TRUE(std::async(std::launch::async, [&] { return guard.join(members[1]).has_value(); }).get());
  };
  ASSERT_TRUE(guard.read_back());
  EXPECT_EQ(guard.counts().copies_repaired, 1u);
  const std::uint64_t bytes = *directories[0]->size(table);
  EXPECT_EQ(*directories[1]->xxh3_on_drive(table, bytes), *directories[0]->xxh3_on_drive(table, bytes));
}

/// A state on one drive, read back; and another drive.
class StateGuardJoin : public testing::Test {
 protected:
  struct State {
    State(const StateMirror::Member& member, std::string_view value) : mirror({member}, {}) {
      const RocksReader reader(*store, Wait::allowed);
      Transaction changes(reader);
      changes.put(Family::config, "key", std::string(value));
      EXPECT_TRUE(store->commit(changes));
      EXPECT_TRUE(store->flush());
      EXPECT_TRUE(guard.read_back());
    }
    StateMirror mirror;
    std::unique_ptr<RocksStore> store =
        *RocksStore::open({.directory = kMirroredDirectory, .file_system = make_mirror_file_system(mirror)}, {});
    StateGuard guard{*store, mirror};
  };

  TempDirectory folder;
  std::shared_ptr<FailingDirectory> first = std::make_shared<FailingDirectory>(folder.path() / "0");
  std::shared_ptr<FailingDirectory> second = std::make_shared<FailingDirectory>(folder.path() / "1");
};

TEST_F(StateGuardJoin, OpensNoTableThatWasReadBackOnTheDrive) {
  State state({DriveIndex{0}, first}, "value");
  ASSERT_TRUE(state.guard.join({DriveIndex{1}, second}));
  ASSERT_TRUE(state.guard.read_back());
  state.mirror.drop(DriveIndex{1});
  first->tables_opened = second->tables_opened = 0;
  EXPECT_THAT(state.guard.join({DriveIndex{1}, second}).value(), IsEmpty());
  EXPECT_EQ(first->tables_opened + second->tables_opened, 0);
}

TEST_F(StateGuardJoin, ReplacesTablesThatWereReadBackInAnotherState) {
  {
    const State other({DriveIndex{1}, second}, "other");
  }
  const std::vector<std::string> names = second->list().value();
  const auto table = std::ranges::find_if(names, is_table);
  ASSERT_NE(table, names.end());
  const std::uint64_t bytes = *second->size(*table);
  State state({DriveIndex{0}, first}, "value");
  ASSERT_EQ(first->size(*table).value_or(0), bytes) << "nothing but the contents tells them apart";
  ASSERT_TRUE(state.guard.join({DriveIndex{1}, second}));
  EXPECT_EQ(*second->xxh3_on_drive(*table, bytes), *first->xxh3_on_drive(*table, bytes));
}

TEST(Copies, AreGivenUpOnlyWhereAnotherAnswers) {
  using std::chrono::milliseconds;
  const auto after = [](int ms) {
    return [ms] {
      std::this_thread::sleep_for(milliseconds(ms));
      return Result<>();
    };
  };
  std::promise<void> done;
  const auto hangs = [all_done = done.get_future().share()] {
    all_done.wait_for(std::chrono::minutes(1));  // Bounded, in case the caller does wait.
    return Result<>();
  };
  const auto fails = [] { return Result<>(error(Errc::io_error, "broken")); };
  const auto outcome = [](const std::vector<Result<>>& results) {
    std::string text;
    for (const Result<>& result : results) text += result ? "+" : "-";
    return text;
  };
  EXPECT_EQ(outcome(on_copies({after(300), fails}, {.patience = milliseconds(40)})), "+-");
  EXPECT_EQ(outcome(on_copies({hangs, after(300)}, {.patience = milliseconds(40)})), "-+");
  EXPECT_EQ(outcome(on_copies({after(300), after(0)}, {.enough = 2, .patience = milliseconds(40)})), "++");
  const auto is_first = [](std::size_t call) { return call == 0; };
  EXPECT_EQ(outcome(on_copies({after(300), after(0)}, {.is_whole = is_first, .patience = milliseconds(40)})), "++");
  EXPECT_EQ(outcome(on_copies({hangs}, {.patience = milliseconds(40), .stall = std::chrono::seconds(1)})), "-");
  done.set_value();
}

TEST(PosixFile, GivesWhatIsInThePageCacheWithoutADrive) {
  const fs::path path = fs::current_path() / "read-cached";  // The other folders are in memory, which rejects this.
  PosixFile file = *PosixFile::open(path, O_RDWR | O_CREAT | O_TRUNC);
  fs::remove(path);
  ASSERT_TRUE(file.write_all(0, as_bytes("just written")));
  std::string text(7, '\0');
  const auto into = std::as_writable_bytes(std::span(text));
  if (!file.read_cached(0, into)) GTEST_SKIP() << "this file system has no such reads";
  EXPECT_EQ(*file.read_cached(5, into), text.size());
  EXPECT_EQ(text, "written");
  EXPECT_EQ(file.read_cached(6, into).code(), Errc::cancelled) << "the end is not told from what is not cached";
}

#if !defined(__SANITIZE_ADDRESS__)  // That build includes UBSan, whose check of vptrs fails if it cannot open a pipe.
TEST(PosixFile, IsOpenedOnceThereIsADescriptor) {
  const TempDirectory folder;
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{.rlim_cur = 0, .rlim_max = before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  auto opened = std::async(std::launch::async,
                           [&] { return PosixFile::open(folder.path() / "waited-for", O_RDWR | O_CREAT).has_value(); });
  EXPECT_EQ(opened.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(opened.get());
}
#endif

/// A store with a row that is in a table and not in memory.
class WaitlessReader : public testing::Test {
 protected:
  WaitlessReader() {
    store = *RocksStore::open({.directory = kMirroredDirectory, .file_system = make_mirror_file_system(mirror)},
                              {.files_changed =
                                   [this] {
                                     const std::lock_guard lock(mutex);
                                     changed.notify_all();
                                   },
                               .heal = [this](const std::string&) { return ++healed > 0; }});
    const RocksReader reader(*store, Wait::allowed);
    Transaction changes(reader);
    changes.put(Family::config, "key", "value");
    EXPECT_TRUE(store->commit(changes));
    EXPECT_TRUE(store->flush());
  }
  /// The result of the read, or "waits".
  std::string read(Wait wait) const {
    const RocksReader reader(*store, wait);
    std::string value;
    const Result<bool> found = reader.get(Family::config, "key", value);
    if (reader.would_wait()) return "waits";
    return found && *found ? value : "fails";
  }

  TempDirectory folder;
  std::shared_ptr<FailingDirectory> directory = std::make_shared<FailingDirectory>(folder.path());
  StateMirror mirror{{{DriveIndex{0}, directory}}, {}};
  int healed = 0;
  std::mutex mutex;
  std::condition_variable changed;  ///< Files of the store.
  std::unique_ptr<RocksStore> store;
};

TEST_F(WaitlessReader, TakesFromThePageCacheWhatOursLacks) { EXPECT_EQ(read(Wait::never), "value"); }

TEST_F(WaitlessReader, SaysSoWhereADriveWouldHaveToBeAsked) {
  directory->cold = true;
  EXPECT_EQ(read(Wait::never), "waits");
  EXPECT_EQ(read(Wait::allowed), "value");
  EXPECT_EQ(read(Wait::never), "value") << "it is in our own cache by now";
}

TEST_F(WaitlessReader, HasRemovalsMergedAwayThatAScanMet) {
  constexpr int kRows = 2'000;
  for (const bool remove : {false, true}) {
    const RocksReader reader(*store, Wait::allowed);
    Transaction changes(reader);
    for (int row = 0; row < kRows; ++row) {
      const std::string key = "row" + std::to_string(10'000 + row);
      remove ? changes.erase(Family::current, key) : changes.put(Family::current, key, "value");
    }
    ASSERT_TRUE(store->commit(changes));
    ASSERT_TRUE(remove || store->flush());
  }
  const auto meets_removals = [&] {
    const RocksReader reader(*store, Wait::never);
    const auto cursor = reader.scan(Family::current, "row", "rox");
    EXPECT_FALSE(cursor->valid());
    return !cursor->status() && reader.met_removals();
  };
  ASSERT_TRUE(meets_removals());
  store->shed_removals();
  std::unique_lock lock(mutex);
  EXPECT_TRUE(changed.wait_for(lock, std::chrono::seconds(30), [&] { return !meets_removals(); }));
}

TEST_F(WaitlessReader, ReadsAheadOnSeveralThreadsAtOnceAndOnlyWhereADriveHasToBeAsked) {
  constexpr std::size_t kReads = 8;
  int tried = 0;
  std::size_t made = 0;
  const Reader::Read read = [&](const Reader& state) {
    std::string value;
    const bool found = state.get(Family::config, "key", value).has_value();
    std::unique_lock lock(mutex);
    if (!found) {
      ++tried;
      return;
    }
    ++made;
    changed.notify_all();
    EXPECT_TRUE(changed.wait_for(lock, std::chrono::seconds(30), [&] { return made > 1; })) << "one after another";
  };
  const std::vector<Reader::Read> reads(kReads, read);
  const RocksReader reader(*store, Wait::allowed);
  directory->cold = true;
  reader.read_ahead(reads);
  EXPECT_EQ(tried, 1);
  EXPECT_EQ(made, kReads);
  reader.read_ahead(reads);
  EXPECT_EQ(tried, 1) << "it is in our own cache by now";
  EXPECT_EQ(made, kReads + 2) << "the first and the one in the middle tell that";
}

TEST_F(WaitlessReader, LeavesADamagedBlockToWhoMayWait) {
  const std::vector<std::string> names = directory->list().value();
  for (const std::string& name : names) {
    if (is_table(name)) std::fstream(folder.path() / name, std::ios::in | std::ios::out).write("damaged", 7);
  }
  EXPECT_EQ(read(Wait::never), "waits");
  EXPECT_EQ(healed, 0);
  EXPECT_EQ(read(Wait::allowed), "fails");
  EXPECT_GT(healed, 0);
}

}  // namespace
}  // namespace firn::metadata
