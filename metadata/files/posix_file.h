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
/// Threads: any; reads and writes name their place.
class PosixFile {
 public:
  PosixFile() = default;
  ~PosixFile() { close(); }
  PosixFile(PosixFile&& other) noexcept = default;
  PosixFile& operator=(PosixFile&& other) noexcept;

  /// `flags` as open(2) takes them; O_CLOEXEC is added. With O_DIRECT, falls back to buffered where it is refused.
  static Result<PosixFile> open(const std::filesystem::path& path, int flags);

  bool is_open() const { return file_ != nullptr; }
  Result<> write_all(std::uint64_t offset_bytes, ByteView bytes);
  /// How much was there, up to the whole span.
  Result<std::size_t> read_some(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// The same from the page cache alone: Errc::cancelled where that would have to wait for the drive.
  Result<std::size_t> read_cached(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// Errc::corrupt when the file is too short.
  Result<> read_all(std::uint64_t offset_bytes, MutableBytes bytes) const;
  /// Also fails when the file has no name any more.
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
  /// Shared with calls that nobody waits for any more.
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
  /// Whether the call at this index has a whole copy: others don't count.
  std::function<bool(std::size_t)> is_whole = [](std::size_t) { return true; };
  std::chrono::milliseconds patience = kDrivePatience;  ///< With the others, from then on.
  std::chrono::seconds stall = kStallPatience;          ///< With all.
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
