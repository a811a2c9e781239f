// Both disk backends, O_DIRECT, flock and RocksDB for real, on the file system that holds the temporary directory.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <future>
#include <optional>

#include "disk/drive_calls.h"
#include "disk/thread_loop.h"
#include "disk/uring_loop.h"
#include "drive_rig.h"
#include "firn/base/wait_on.h"
#include "shard/drive_format.h"

namespace {

/// The errno with which the next pwrite, or the next fdatasync, fails; 0 for none.
std::atomic<int> next_write_error{0}, next_sync_error{0};

bool fails(std::atomic<int>& next) {
  const int code = next.exchange(0);
  if (code != 0) errno = code;
  return code != 0;
}

}  // namespace

// These two replace the C library's in this program.
extern "C" ssize_t pwrite(int file, const void* bytes, std::size_t size, off_t offset) {
  return fails(next_write_error) ? -1 : ::syscall(SYS_pwrite64, file, bytes, size, offset);
}
extern "C" int fdatasync(int file) {
  return fails(next_sync_error) ? -1 : static_cast<int>(::syscall(SYS_fdatasync, file));
}

namespace firn::volume {
namespace {

namespace asio = boost::asio;

class RealDisk : public ::testing::TestWithParam<IoBackend> {
 protected:
  RealDisk() : runtime_(2) {
    std::string pattern = ::testing::TempDir() + "firn-drive-XXXXXX";
    directory_ = ::mkdtemp(pattern.data());
    runtime_.start();
    auto made = make_disk(runtime_, {.backend = GetParam()});
    EXPECT_TRUE(made) << made.error().detail;
    disk_ = std::move(made).value();
  }
  ~RealDisk() override {
    runtime_.stop();
    std::filesystem::remove_all(directory_);
  }

  template <class T>
  Result<T> run(Task<T> task, std::size_t thread = 0) {
    return wait_on(runtime_.io(thread), std::move(task));
  }

  Result<std::shared_ptr<Drive>> format_and_open() {
    DriveIdentity identity;
    identity.shape = {4, 2};
    identity.segment_bytes = 8ULL << 20;
    if (auto formatted = run(Drive::format(*disk_, path(), identity)); !formatted) return std::move(formatted).error();
    return open();
  }
  Result<std::shared_ptr<Drive>> open() { return run(Drive::open(runtime_, *disk_, path(), options_)); }
  std::string path() const { return directory_ + "/a/drive"; }

  Result<> append_range(Drive& drive, std::uint64_t from, std::uint64_t to, std::uint32_t stored) {
    std::vector<Buffer> memory(to - from);
    std::vector<std::future<Result<>>> appends;
    for (std::uint64_t i = from; i < to; ++i) {
      appends.push_back(begin_on(runtime_.io(i % 2), drive.append(test_append(key_of(i), stored, memory[i - from]))));
    }
    Result<> outcome;
    for (auto& append : appends) {
      if (auto done = append.get(); !done) outcome = std::move(done);
    }
    if (!outcome) return outcome;
    return run(drive.sync());
  }

  void expect_range(Drive& drive, std::uint64_t from, std::uint64_t to, std::uint32_t stored) {
    for (std::uint64_t i = from; i < to; ++i) {
      auto bytes = run(drive.read(key_of(i), {0, stored}), i % 2);
      ASSERT_TRUE(bytes) << i << ": " << bytes.error().detail;
      const Buffer expected = test_payload(key_of(i), stored);
      ASSERT_EQ(std::memcmp(bytes->blocks().data(), expected.data(), stored), 0) << i;
    }
  }

  Runtime runtime_;
  std::string directory_;
  std::unique_ptr<Disk> disk_;
  Drive::Options options_;
};

std::string backend_name(const ::testing::TestParamInfo<IoBackend>& info) {
  return info.param == IoBackend::threads ? "threads" : "io_uring";
}

INSTANTIATE_TEST_SUITE_P(On, RealDisk, ::testing::Values(IoBackend::io_uring, IoBackend::threads), backend_name);

TEST_P(RealDisk, NamesItsBackend) { EXPECT_EQ(disk_->backend(), backend_name({GetParam(), 0})); }

TEST_P(RealDisk, ReadsWhatItWroteInOneOrTwoPieces) {
  auto file = run(disk_->open(directory_ + "/file", Disk::Open::create));
  ASSERT_TRUE(file);
  ASSERT_TRUE(run((*file)->preallocate(1 << 20, {0, 1 << 20})));
  Buffer written(64 << 10);
  for (std::size_t i = 0; i < written.size(); ++i) written.data()[i] = static_cast<std::byte>(i / 7);
  ASSERT_TRUE(run((*file)->write(8192, written.view())));
  ASSERT_TRUE(run((*file)->sync()));
  Buffer whole(64 << 10);
  ASSERT_TRUE(run((*file)->read(8192, whole.span())));
  EXPECT_EQ(std::memcmp(whole.data(), written.data(), written.size()), 0);
  Buffer head(4096);
  Buffer rest(60 << 10);
  ASSERT_TRUE(run((*file)->read_two({8192, head.span()}, {12288, rest.span()})));
  EXPECT_EQ(std::memcmp(head.data(), written.data(), 4096), 0);
  EXPECT_EQ(std::memcmp(rest.data(), written.data() + 4096, rest.size()), 0);
  Buffer last(4096);
  ASSERT_TRUE(run((*file)->read_two({8192, head.span()}, {8192 + (60 << 10), last.span()}), 1));
  EXPECT_EQ(std::memcmp(last.data(), written.data() + (60 << 10), 4096), 0);
}

/// Covers both registered and unregistered buffers.
TEST_P(RealDisk, ReadsAndWritesLargeAndSmallBuffers) {
  auto file = run(disk_->open(directory_ + "/file", Disk::Open::create));
  ASSERT_TRUE(file);
  ASSERT_TRUE(run((*file)->preallocate(64 << 20, {0, 64 << 20})));
  std::vector<Buffer> written;
  std::uint64_t offset = 0;
  for (const std::size_t pages : {1, 15, 16, 17, 257, 64, 2000}) {
    Buffer& buffer = written.emplace_back(pages * kPageBytes);
#if !defined(__SANITIZE_ADDRESS__)  // There all of it is malloc's.
    EXPECT_EQ(Buffer::region_of(buffer.data()).has_value(), pages >= 16);
#endif
    for (std::size_t i = 0; i < buffer.size(); ++i) buffer.data()[i] = static_cast<std::byte>(i / 7 + pages);
    ASSERT_TRUE(run((*file)->write(offset, buffer.view()), written.size() % 2));
    offset += buffer.size();
  }
  offset = 0;
  for (const Buffer& expected : written) {
    Buffer found(expected.size());
    ASSERT_TRUE(run((*file)->read(offset, found.span())));
    EXPECT_TRUE(std::ranges::equal(found.view(), expected.view()));
    if (found.size() > 2 * kPageBytes) {  // From the middle of registered memory into the middle of other.
      Buffer part(kPageBytes);
      ASSERT_TRUE(
          run((*file)->read_two({offset, part.span()}, {offset + kPageBytes, found.span().subspan(kPageBytes)}), 1));
      EXPECT_TRUE(std::ranges::equal(part.view(), expected.view().first(kPageBytes)));
      EXPECT_TRUE(std::ranges::equal(found.view(), expected.view()));
    }
    offset += expected.size();
  }
}

#if !defined(__SANITIZE_ADDRESS__)  // That build includes UBSan, whose check of vptrs fails if it cannot open a pipe.
/// While it lives, the process can open nothing.
class NoDescriptorLeft {
 public:
  NoDescriptorLeft() {
    EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit none{.rlim_cur = 0, .rlim_max = before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  }
  ~NoDescriptorLeft() { EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &before_), 0); }
  NoDescriptorLeft(const NoDescriptorLeft&) = delete;
  NoDescriptorLeft& operator=(const NoDescriptorLeft&) = delete;

 private:
  rlimit before_{};
};

TEST_P(RealDisk, TellsWantOfDescriptorsFromABrokenDrive) {
  // Timers take descriptors of their own, once.
  ASSERT_EQ(run(disk_->read_small(directory_ + "/nothing")).code(), Errc::not_found);
  const NoDescriptorLeft lack;
  EXPECT_EQ(run(disk_->open(directory_ + "/file", Disk::Open::create)).code(), Errc::slow_down);
  EXPECT_EQ(run(disk_->replace_small(directory_ + "/small", "content")).code(), Errc::slow_down);
}

TEST_P(RealDisk, FlushesItsIndexOnceThereIsADescriptorAgain) {
  auto drive = format_and_open();
  ASSERT_TRUE(drive);
  ASSERT_TRUE(append_range(**drive, 1, 20, 64 << 10));
  auto lack = std::make_optional<NoDescriptorLeft>();
  auto flushed = begin_on(runtime_.io(0), (*drive)->sync_index());
  EXPECT_EQ(flushed.wait_for(std::chrono::milliseconds(200)), std::future_status::timeout);
  lack.reset();
  EXPECT_TRUE(flushed.get());
  EXPECT_FALSE((*drive)->fenced());
  ASSERT_TRUE(append_range(**drive, 20, 40, 64 << 10));
  ASSERT_TRUE(run((*drive)->stop()));
}
#endif

using FailingCalls = RealDisk;
INSTANTIATE_TEST_SUITE_P(On, FailingCalls, ::testing::Values(IoBackend::threads), backend_name);

TEST_P(FailingCalls, AreRepeatedAfterAShortageButNotAfterADriveError) {
  const auto file = run(disk_->open(directory_ + "/file", Disk::Open::create));
  ASSERT_TRUE(file);
  const Buffer page(kPageBytes);
  for (const int code : {ENOMEM, EAGAIN, EINTR}) {
    next_write_error = code;
    EXPECT_TRUE(run((*file)->write(0, page.view()))) << code;
    EXPECT_EQ(next_write_error, 0);
  }
  next_write_error = EIO;
  EXPECT_EQ(run((*file)->write(0, page.view())).code(), Errc::io_error);
  next_write_error = ENOSPC;
  EXPECT_EQ(run((*file)->write(0, page.view())).code(), Errc::drive_full);
  next_sync_error = EINTR;
  EXPECT_TRUE(run((*file)->sync()));
  next_sync_error = ENOSPC;
  EXPECT_EQ(run((*file)->sync()).code(), Errc::io_error) << "a failed flush is final, whatever the cause";
}

/// A pipe that nobody writes to is read as from a drive that hangs.
class HangingDisk : public RealDisk {
 protected:
  static constexpr std::chrono::milliseconds kPatience{1000};

  HangingDisk() : machine_(std::move(make_disk(runtime_, {.backend = GetParam(), .timeout = kPatience})).value()) {}
  void SetUp() override {
    disk_of_drive_ = machine_->for_drive(calls_);
    auto lock = run(disk_of_drive_->lock(lock_path()));
    ASSERT_TRUE(lock) << lock.error().detail;
    lock_ = *std::move(lock);
    calls_->keep(lock_);
    ASSERT_EQ(::mkfifo(pipe_path().c_str(), 0600), 0);
    auto pipe = run(disk_of_drive_->open(pipe_path(), Disk::Open::existing));
    ASSERT_TRUE(pipe) << pipe.error().detail;
    pipe_ = *std::move(pipe);
  }
  ~HangingDisk() override { runtime_.stop(); }  // Before the disk goes.

  std::future<Result<>> begin_read() {
    pages_.emplace_back(kPageBytes);
    return begin_on(runtime_.io(0), pipe_->read(0, pages_.back().span()));
  }
  void answer_all() {
    const int writer = ::open(pipe_path().c_str(), O_WRONLY);
    const std::vector<char> answer(kPageBytes);  // More at once may be written in part.
    for (std::size_t i = 0; i < pages_.size(); ++i) EXPECT_EQ(::write(writer, answer.data(), kPageBytes), kPageBytes);
    ::close(writer);
  }
  std::string lock_path() const { return directory_ + "/lock"; }
  std::string pipe_path() const { return directory_ + "/pipe"; }

  const std::unique_ptr<Disk> machine_;
  const std::shared_ptr<DriveCalls> calls_ = std::make_shared<DriveCalls>();
  std::shared_ptr<Disk> disk_of_drive_;
  std::shared_ptr<DiskLock> lock_;
  std::shared_ptr<DiskFile> pipe_;
  std::vector<Buffer> pages_;
};

// pread rejects a pipe. BlockedThreads below, and tests/fault/test_hung_drive.py, cover the thread pool.
INSTANTIATE_TEST_SUITE_P(On, HangingDisk, ::testing::Values(IoBackend::io_uring), backend_name);

TEST_P(HangingDisk, IsGivenUpAndStaysLockedUntilItAnswers) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(begin_read().get().code(), Errc::request_timeout);
    pages_.back() = Buffer();
  }
  lock_.reset();
  EXPECT_EQ(run(disk_->lock(lock_path())).code(), Errc::already_exists) << "reads may still come to pass";
  answer_all();
  while (!run(disk_->lock(lock_path()))) std::this_thread::yield();
}

TEST_P(HangingDisk, IsOnlyBusyWhileItAnswersOtherReads) {
  const auto made = run(disk_->open(directory_ + "/file", Disk::Open::create));
  ASSERT_TRUE(made);
  ASSERT_TRUE(run((*made)->preallocate(kPageBytes, {0, kPageBytes})));
  const auto file = run(disk_of_drive_->open(directory_ + "/file", Disk::Open::existing));
  ASSERT_TRUE(file);
  auto read = begin_read();
  Buffer page(kPageBytes);
  const auto end = std::chrono::steady_clock::now() + 2 * kPatience;
  while (std::chrono::steady_clock::now() < end) ASSERT_TRUE(run((*file)->read(0, page.span()), 1));
  EXPECT_EQ(read.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  while (read.wait_for(std::chrono::seconds(0)) != std::future_status::ready) (void)run((*file)->sync());
  EXPECT_EQ(read.get().code(), Errc::request_timeout) << "some hang with reads only, or with writes only";
  answer_all();
}

/// Counts io_uring's worker threads.
std::size_t kernel_threads() {
  std::size_t count = 0;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(thread.path() / "comm") >> name;
    count += name.starts_with("iou-wrk");
  }
  return count;
}

TEST_P(HangingDisk, LeavesManyRequestsToThreadsOfTheKernel) {
  std::vector<std::future<Result<>>> reads;
  pages_.reserve(kHandedOverMax + 1);
  while (reads.size() < kHandedOverMax) reads.push_back(begin_read());
  ASSERT_TRUE(run(disk_->list(directory_)));
  EXPECT_EQ(kernel_threads(), 0U);
  reads.push_back(begin_read());
  while (kernel_threads() == 0) std::this_thread::yield();
  answer_all();
  for (auto& read : reads) (void)read.get();
}

TEST_P(HangingDisk, IsNotBlamedForTimeInLine) {
  const std::function<Result<>()> work = []() -> Result<> {
    std::this_thread::sleep_for(kPatience / 4);
    return {};
  };
  const auto drive = std::make_shared<DriveCalls>(kPatience);
  std::vector<std::future<Result<>>> calls;
  for (int i = 0; i < 32; ++i) calls.push_back(begin_on(runtime_.io(0), drive->run(work)));
  for (auto& call : calls) EXPECT_TRUE(call.get());
}

/// Calls that block until `release_` is set stand for system calls on a hung drive.
class BlockedThreads : public ::testing::Test {
 protected:
  static constexpr unsigned kThreads = 2;

  BlockedThreads() { runtime_.start(); }
  ~BlockedThreads() override { runtime_.stop(); }

  std::future<std::int32_t> begin(DriveCalls& drive, bool changes, bool blocks) {
    auto run = [blocks, released = released_] {
      if (blocks) released.wait();
      return 7;
    };
    return begin_on(runtime_.io(0), loop_.request(drive, {.run = run, .memory = {}, .changes = changes}));
  }

  Runtime runtime_{1};
  ThreadLoop loop_{runtime_.io(0), std::chrono::seconds(1), kThreads};
  DriveCalls hung_, healthy_;
  std::promise<void> release_;
  const std::shared_future<void> released_ = release_.get_future();
};

TEST_F(BlockedThreads, DelayNeitherOtherDrivesNorReadsOfTheSameDrive) {
  std::vector<std::future<std::int32_t>> writes;
  for (unsigned i = 0; i < 50 * kThreads; ++i) writes.push_back(begin(hung_, true, true));
  EXPECT_EQ(begin(healthy_, true, false).get(), 7);
  EXPECT_EQ(begin(hung_, false, false).get(), 7);
  for (auto& write : writes) EXPECT_EQ(write.get(), -ETIME);
  EXPECT_EQ(begin(healthy_, true, false).get(), 7);
  release_.set_value();
}

TEST_F(BlockedThreads, KeepTheirDriveLockedAfterTheTimeout) {
  auto lock = std::make_shared<int>();
  hung_.keep(lock);
  EXPECT_EQ(begin(hung_, true, true).get(), -ETIME);
  lock.reset();
  EXPECT_TRUE(hung_.lock());
  release_.set_value();
  while (hung_.lock()) std::this_thread::yield();
}

TEST(RingSize, ShrinksToFitTheLimitOfLockedMemory) {
  EXPECT_EQ(UringLoop::entries_within(8 << 20, 32), 512U);
  EXPECT_EQ(UringLoop::entries_within(8 << 20, 96), 128U);
  EXPECT_EQ(UringLoop::entries_within(RLIM_INFINITY, 1024), 512U);
  EXPECT_EQ(UringLoop::entries_within(0, 1), 16U);
}

/// Some kernels leave completions aside that come while others are looked at.
TEST_P(RealDisk, AnswersEveryRequest) {
  constexpr std::size_t kAtOnce = 200;
  constexpr int kRounds = 1'000;
  const auto file = run(disk_->open(directory_ + "/file", Disk::Open::create));
  ASSERT_TRUE(file);
  ASSERT_TRUE(run((*file)->preallocate(kAtOnce * kPageBytes, {0, kAtOnce * kPageBytes})));
  const Buffer page(kPageBytes);
  std::vector<std::future<Result<>>> writes(kAtOnce);
  for (int round = 0; round < kRounds; ++round) {
    for (std::size_t i = 0; i < kAtOnce; ++i) {
      writes[i] = begin_on(runtime_.io(0), (*file)->write(i * kPageBytes, page.view()));
    }
    for (auto& write : writes) ASSERT_TRUE(write.get()) << round;
  }
}

TEST_P(RealDisk, SaysWhatIsNotThere) {
  EXPECT_EQ(run(disk_->open(directory_ + "/nothing", Disk::Open::existing)).code(), Errc::not_found);
  EXPECT_EQ(run(disk_->list(directory_ + "/nothing")).code(), Errc::not_found);
  EXPECT_EQ(run(disk_->read_small(directory_ + "/nothing")).code(), Errc::not_found);
  EXPECT_TRUE(run(disk_->remove(directory_ + "/nothing")));
  auto file = run(disk_->open(directory_ + "/short", Disk::Open::create));
  ASSERT_TRUE(file);
  Buffer page(4096);
  EXPECT_EQ(run((*file)->read(0, page.span())).code(), Errc::io_error);
}

TEST_P(RealDisk, SyncsNoFileThatWasRemoved) {
  ASSERT_TRUE(run(disk_->make_directories(path())));
  const auto file = run(disk_->open(path() + "/f", Disk::Open::create));
  ASSERT_TRUE(file);
  Buffer page(kPageBytes);
  std::memset(page.data(), 1, page.size());
  ASSERT_TRUE(run((*file)->write(0, page.view())));
  EXPECT_TRUE(run((*file)->sync()));
  ASSERT_TRUE(run(disk_->remove(path() + "/f")));
  EXPECT_EQ(run((*file)->sync()).code(), Errc::io_error);
}

TEST_P(RealDisk, ReplacesSmallFilesAndLocksOnce) {
  ASSERT_TRUE(run(disk_->make_directories(directory_ + "/x/y/z")));
  ASSERT_TRUE(run(disk_->replace_small(directory_ + "/x/y/z/f", "one")));
  ASSERT_TRUE(run(disk_->replace_small(directory_ + "/x/y/z/f", "two")));
  EXPECT_EQ(*run(disk_->read_small(directory_ + "/x/y/z/f")), "two");
  EXPECT_EQ(*run(disk_->list(directory_ + "/x/y/z")), std::vector<std::string>{"f"});
  auto held = run(disk_->lock(directory_ + "/lock"));
  ASSERT_TRUE(held);
  EXPECT_EQ(run(disk_->lock(directory_ + "/lock")).code(), Errc::already_exists);
  held->reset();
  EXPECT_TRUE(run(disk_->lock(directory_ + "/lock")));
}

TEST_P(RealDisk, CarriesADriveThroughItsLife) {
  auto drive = format_and_open();
  ASSERT_TRUE(drive) << drive.error().detail;
  EXPECT_EQ(open().code(), Errc::already_exists);
  ASSERT_TRUE(append_range(**drive, 1, 200, 64 << 10));
  expect_range(**drive, 1, 200, 64 << 10);
  ASSERT_TRUE(run((*drive)->stop()));
  drive->reset();

  drive = open();
  ASSERT_TRUE(drive) << drive.error().detail;
  EXPECT_EQ((*drive)->stats().records_recovered, 0U);
  expect_range(**drive, 1, 200, 64 << 10);
  ASSERT_TRUE(append_range(**drive, 200, 300, 64 << 10));
  const auto scrubbed = run((*drive)->scrub(0));
  ASSERT_TRUE(scrubbed);
  EXPECT_EQ(scrubbed->records, 299U);
  EXPECT_EQ(scrubbed->damaged, 0U);
  ASSERT_TRUE(run((*drive)->stop()));
}

TEST_P(RealDisk, RebuildsAnIndexThatIsGoneOrDamaged) {
  auto drive = format_and_open();
  ASSERT_TRUE(drive);
  ASSERT_TRUE(append_range(**drive, 1, 300, 64 << 10));
  ASSERT_TRUE(run((*drive)->stop()));
  drive->reset();
  std::filesystem::remove_all(path() + "/index");
  drive = open();
  ASSERT_TRUE(drive) << drive.error().detail;
  expect_range(**drive, 1, 300, 64 << 10);
  ASSERT_TRUE(run((*drive)->stop()));
  drive->reset();

  for (const auto& entry : std::filesystem::directory_iterator(path() + "/index")) {
    if (entry.path().filename().string().starts_with("MANIFEST")) std::filesystem::resize_file(entry.path(), 20);
  }
  drive = open();
  ASSERT_TRUE(drive) << drive.error().detail;
  expect_range(**drive, 1, 300, 64 << 10);
  ASSERT_TRUE(run((*drive)->stop()));
}

TEST_P(RealDisk, LeavesTheMetadataDirectoryAlone) {
  auto drive = format_and_open();
  ASSERT_TRUE(drive);
  ASSERT_TRUE(run((*drive)->stop()));
  drive->reset();
  ASSERT_TRUE(run(disk_->make_directories(path() + "/meta/log")));
  ASSERT_TRUE(run(disk_->replace_small(path() + "/meta/log/1", "entries")));
  drive = open();
  ASSERT_TRUE(drive);
  ASSERT_TRUE(run((*drive)->stop()));
  EXPECT_EQ(*run(disk_->read_small(path() + "/meta/log/1")), "entries");
}

}  // namespace
}  // namespace firn::volume
