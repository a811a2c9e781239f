#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/result.h"
#include "firn/base/spare_threads.h"

namespace firn::metadata {

/// An open file or directory. Calls that can hang on a drive fail with Errc::io_error after kDrivePatience.
///
/// Threads: any; reads and writes take an explicit offset.
class PosixFile {
 public:
  PosixFile() = default;
  ~PosixFile() { close(); }
  PosixFile(PosixFile&& other) noexcept = default;
  PosixFile& operator=(PosixFile&& other) noexcept;

  /// `flags` as in open(2), plus O_CLOEXEC. Falls back to buffered I/O if O_DIRECT is rejected.
  static Result<PosixFile> open(const std::filesystem::path& path, int flags);

  bool is_open() const { return file_ != nullptr; }
  Result<> write_all(std::uint64_t offset_bytes, ByteView bytes);
  /// Returns the number of bytes read, which may be short.
  Result<std::size_t> read_some(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// The same from the page cache alone: Errc::cancelled where that would have to wait for the drive.
  Result<std::size_t> read_cached(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// Errc::corrupt when the file is too short.
  Result<> read_all(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// Also fails if the file was unlinked.
  Result<> sync_data();
  Result<> sync();
  Result<> truncate(std::uint64_t bytes);
  /// Extends the file to `bytes` with allocated blocks. Writes zeros where the file system has no fallocate.
  Result<> allocate(std::uint64_t bytes);
  Result<std::uint64_t> size() const;
  /// Locks the entire file. Errc::already_exists if another process holds the lock.
  Result<> lock();
  void close();

 private:
  /// Shared with abandoned calls.
  struct Descriptor;
  explicit PosixFile(std::shared_ptr<const Descriptor> file) : file_(std::move(file)) {}
  std::shared_ptr<const Descriptor> file_;
};

/// Makes one call to a drive that is given by a path, as PosixFile does.
Result<> on_drive(const std::filesystem::path& path, std::function<Result<>()> call);
/// How long all copies of something may hang at once, as when storage fails over to another controller.
inline constexpr std::chrono::seconds kStallPatience{300};

struct CopiesOptions {
  std::size_t enough = 1;  ///< This many calls must succeed before the others can be abandoned.
  /// Whether the call at this index is for a complete copy. Other calls do not count.
  std::function<bool(std::size_t)> is_whole = [](std::size_t) { return true; };
  std::chrono::milliseconds patience = kDrivePatience;  ///< The timeout for the rest, once enough have succeeded.
  std::chrono::seconds stall = kStallPatience;          ///< The timeout if all calls stall.
};
/// Runs one call per copy concurrently. A call that times out fails with Errc::io_error but keeps running, so each must
/// own everything that it uses.
std::vector<Result<>> on_copies(const std::vector<std::function<Result<>()>>& calls, const CopiesOptions& options = {});

/// Makes names added to or taken from a directory durable.
Result<> sync_directory(const std::filesystem::path& directory);
/// Durably creates `directory` and its parents.
Result<> make_directories(const std::filesystem::path& directory);
/// Errc::insufficient_storage for a full drive, otherwise io_error. The detail names the operation and its target.
Error system_error(int code, const std::string& doing);

}  // namespace firn::metadata
