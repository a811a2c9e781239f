// Disk on the machine's file systems. See make_disk.

#include <atomic>
#include <string>

#include "disk/drive_calls.h"
#include "disk/io_loops.h"
#include "disk/posix_directory.h"
#include "disk/uring_file.h"
#include "firn/base/log.h"
#include "firn/volume/disk.h"

namespace firn::volume {
namespace {

class PosixLock final : public DiskLock {
 public:
  explicit PosixLock(std::shared_ptr<posix::FileDescriptor> file) : file_(std::move(file)) {}

 private:
  std::shared_ptr<posix::FileDescriptor> file_;
};

class MachineDisk final : public Disk {
 public:
  MachineDisk(std::unique_ptr<IoLoops> loops, std::chrono::milliseconds timeout)
      : own_loops_(std::move(loops)), loops_(*own_loops_), calls_(std::make_shared<DriveCalls>(timeout)) {}
  /// The same for one drive. The other must outlive it.
  MachineDisk(IoLoops& loops, std::shared_ptr<DriveCalls> calls) : loops_(loops), calls_(std::move(calls)) {}

  Task<std::shared_ptr<DiskFile>> open(std::string path, Open how) override;
  Task<std::vector<std::string>> list(std::string directory) override;
  Task<> make_directories(std::string directory) override;
  Task<std::string> read_small(std::string path) override;
  Task<> replace_small(std::string path, std::string content) override;
  Task<> remove(std::string path) override;
  Task<> sync_directory(std::string directory) override;
  Task<DiskSpace> space(std::string directory) override;
  Task<std::unique_ptr<DiskLock>> lock(std::string path) override;
  std::shared_ptr<Disk> for_drive(std::shared_ptr<DriveCalls> calls) override;
  std::string_view backend() const override { return loops_.backend(); }

 private:
  const std::unique_ptr<IoLoops> own_loops_;
  IoLoops& loops_;
  const std::shared_ptr<DriveCalls> calls_;
};

Task<std::shared_ptr<DiskFile>> MachineDisk::open(std::string path, Open how) {
  std::function<Result<posix::OpenedFile>()> work = [path, how] { return posix::open_file(path, how); };
  CO_TRY_LET(posix::OpenedFile opened, co_await calls_->run(std::move(work)));
  static std::atomic<bool> was_said{false};
  if (!opened.direct && !was_said.exchange(true)) {
    log::warn("{}: the file system does not support O_DIRECT: using buffered writes, which are equally durable", path);
  }
  co_return std::shared_ptr<DiskFile>(std::make_shared<UringFile>(loops_, calls_, std::move(path), std::move(opened)));
}

Task<std::vector<std::string>> MachineDisk::list(std::string directory) {
  std::function<Result<std::vector<std::string>>()> work = [directory] { return posix::list(directory); };
  co_return co_await calls_->run(std::move(work));
}

Task<> MachineDisk::make_directories(std::string directory) {
  std::function<Result<>()> work = [directory] { return posix::make_directories(directory); };
  co_return co_await calls_->run(std::move(work));
}

Task<std::string> MachineDisk::read_small(std::string path) {
  std::function<Result<std::string>()> work = [path] { return posix::read_small(path); };
  co_return co_await calls_->run(std::move(work));
}

Task<> MachineDisk::replace_small(std::string path, std::string content) {
  std::function<Result<>()> work = [path, content] { return posix::replace_small(path, content); };
  co_return co_await calls_->run(std::move(work));
}

Task<> MachineDisk::remove(std::string path) {
  std::function<Result<>()> work = [path] { return posix::remove(path); };
  co_return co_await calls_->run(std::move(work));
}

Task<> MachineDisk::sync_directory(std::string directory) {
  std::function<Result<>()> work = [directory] { return posix::sync_directory(directory); };
  co_return co_await calls_->run(std::move(work));
}

Task<DiskSpace> MachineDisk::space(std::string directory) {
  std::function<Result<DiskSpace>()> work = [directory] { return posix::space(directory); };
  co_return co_await calls_->run(std::move(work));
}

Task<std::unique_ptr<DiskLock>> MachineDisk::lock(std::string path) {
  std::function<Result<std::shared_ptr<posix::FileDescriptor>>()> work = [path] { return posix::lock(path); };
  CO_TRY_LET(auto held, co_await calls_->run(std::move(work)));
  co_return std::unique_ptr<DiskLock>(std::make_unique<PosixLock>(std::move(held)));
}

std::shared_ptr<Disk> MachineDisk::for_drive(std::shared_ptr<DriveCalls> calls) {
  return std::make_shared<MachineDisk>(loops_, std::move(calls));
}

}  // namespace

Result<std::unique_ptr<Disk>> make_disk(Runtime& runtime, const DiskOptions& options) {
  auto loops = IoLoops::make(runtime, options);
  if (!loops) return std::move(loops).error();
  return std::unique_ptr<Disk>(std::make_unique<MachineDisk>(std::move(loops).value(), options.timeout));
}

}  // namespace firn::volume
