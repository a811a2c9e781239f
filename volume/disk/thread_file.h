#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>

#include "disk/drive_calls.h"
#include "disk/io_loops.h"
#include "disk/posix_directory.h"
#include "firn/volume/disk.h"

namespace firn::volume {

/// Whether a result (a count or -errno) means that the process lacked memory or a thread, and says nothing about the
/// drive. io_uring returns ECANCELED when it cannot start a worker.
inline bool is_shortage(std::int32_t result) {
  return result == -EAGAIN || result == -ENOMEM || result == -ENOBUFS || result == -ECANCELED;
}

/// A file that is accessed with pread, pwrite and fdatasync on its drive's threads. Waits out a shortage.
class ThreadFile : public DiskFile {
 public:
  ThreadFile(IoLoops& loops, std::shared_ptr<DriveCalls> calls, std::string path, posix::OpenedFile opened)
      : loops_(loops),
        calls_(std::move(calls)),
        path_(std::move(path)),
        file_(std::move(opened.file)),
        direct_(opened.direct) {}

  Task<> read(std::uint64_t offset_bytes, MutableBytes into) override;
  Task<> read_two(ReadPart first, ReadPart second) override;
  Task<> write(std::uint64_t offset_bytes, ByteView bytes) override;
  Task<> sync() override;
  Task<std::uint64_t> preallocate(std::uint64_t size_bytes, ByteRange range) override;

 protected:
  /// Whether a flush with this result may be repeated. A failed flush of the page cache may have dropped pages, and a
  /// second one would then succeed without them.
  bool may_repeat_sync(std::int32_t result) const {
    return result == -EINTR || result == -ECANCELED || (direct_ && is_shortage(result));
  }
  /// The outcome of a flush that is not repeated.
  Result<> synced(std::int32_t result) const;

  IoLoops& loops_;
  const std::shared_ptr<DriveCalls> calls_;
  const std::string path_;
  const std::shared_ptr<posix::FileDescriptor> file_;

 private:
  /// Repeats the call while it fails for a reason that passes.
  boost::asio::awaitable<std::int32_t> run(ThreadLoop::Call call);

  const bool direct_;
};

}  // namespace firn::volume
