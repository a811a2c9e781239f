#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/base/spare_threads.h"

namespace firn::volume {

class DriveCalls;

/// One part of a read or write. Offset and memory are page-aligned.
struct ReadPart {
  std::uint64_t offset_bytes = 0;
  MutableBytes into;
};

/// An open file. Real: O_DIRECT through io_uring or a thread pool. Tests: SimDisk.
///
/// Threads: any io thread; completes on the caller's.
/// Durability: writes that completed before a `sync` was called survive power loss once it returns. Any call fails with
/// Errc::request_timeout if the drive does not respond. The call may still take effect, and its memory stays pinned
/// until then if it is a Buffer. The owner may free that Buffer, but must not reuse it.
class DiskFile {
 public:
  virtual ~DiskFile() = default;
  /// All of it, or an error; past the end of the file is Errc::io_error.
  virtual Task<> read(std::uint64_t offset_bytes, MutableBytes into) = 0;
  /// Two pieces at once.
  virtual Task<> read_two(ReadPart first, ReadPart second) = 0;
  /// All of it, or an error. Errc::drive_full for ENOSPC.
  virtual Task<> write(std::uint64_t offset_bytes, ByteView bytes) = 0;
  /// fdatasync. Errc::io_error also when the file has been removed: nothing in it will be found again.
  virtual Task<> sync() = 0;
  /// Extends the file to `size_bytes` if it is shorter, durably, and allocates disk blocks for the page-aligned
  /// `range`. The content does not change, and nobody may write to the range meanwhile. Returns how many bytes at the
  /// start of the file are allocated. Without fallocate that may be short of the range's end: call again for the rest.
  /// A range at offset 0 also waits for direct writes in flight, including those of a killed process. Errc::drive_full.
  virtual Task<std::uint64_t> preallocate(std::uint64_t size_bytes, ByteRange range) = 0;
};

/// An exclusive lock on a file, held until destroyed.
class DiskLock {
 public:
  virtual ~DiskLock() = default;
};

struct DiskSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t device = 0;  ///< Equal for directories on one file system; 0 if unknown.
};

/// The only door to a drive's file system.
///
/// Threads: any io thread. Directory work runs on the blocking pool.
/// Errc::slow_down from any call: the process has no file descriptor left for it. The drive is not to blame.
/// Errc::request_timeout from any call: the drive does not answer.
/// Durability: as POSIX: a name made or changed survives power loss after `sync_directory` of its parent.
class Disk {
 public:
  enum class Open : std::uint8_t { existing, create };

  virtual ~Disk() = default;
  /// Errc::not_found when it is not there (Open::existing).
  virtual Task<std::shared_ptr<DiskFile>> open(std::string path, Open how) = 0;
  /// Names in a directory, in no order, without "." and "..". Errc::not_found.
  virtual Task<std::vector<std::string>> list(std::string directory) = 0;
  virtual Task<> make_directories(std::string directory) = 0;  ///< With its parents; each new name is synced.
  /// Reads an entire small file. Errc::not_found.
  virtual Task<std::string> read_small(std::string path) = 0;
  /// Replaces a small file atomically, even across power loss: writes a temporary file, fsyncs it, renames it, and
  /// fsyncs the directory.
  virtual Task<> replace_small(std::string path, std::string content) = 0;
  virtual Task<> remove(std::string path) = 0;  ///< Succeeds if the path does not exist.
  virtual Task<> sync_directory(std::string directory) = 0;
  virtual Task<DiskSpace> space(std::string directory) = 0;
  /// Errc::already_exists if the lock is held.
  virtual Task<std::unique_ptr<DiskLock>> lock(std::string path) = 0;
  /// A view of the same file systems for one drive, so that a hung operation blocks only `calls`.
  virtual std::shared_ptr<Disk> for_drive(std::shared_ptr<DriveCalls> /*calls*/) {
    return {std::shared_ptr<Disk>(), this};
  }
  /// How files are read and written: "io_uring", "threads", or "mixed" if only some io threads have a ring.
  virtual std::string_view backend() const { return {}; }
};

enum class IoBackend : std::uint8_t {
  automatic,  ///< io_uring where the kernel provides it, else threads.
  io_uring,
  threads,  ///< pread, pwrite and fdatasync on a thread pool.
};

struct DiskOptions {
  IoBackend backend = IoBackend::automatic;
  /// Threads for one drive's reads, and as many for its writes and flushes. They are started on demand.
  unsigned drive_threads_max = 16;
  /// A drive that completes nothing for this long is considered hung.
  std::chrono::milliseconds timeout = kDrivePatience;
};

/// The machine's file systems. `runtime` must outlive the disk, and must be running unless the backend is
/// IoBackend::threads. The disk must outlive its files and be destroyed after `runtime` has stopped. Not on an io
/// thread. Errc::io_error if IoBackend::io_uring is unavailable.
Result<std::unique_ptr<Disk>> make_disk(Runtime& runtime, const DiskOptions& options = {});

}  // namespace firn::volume
