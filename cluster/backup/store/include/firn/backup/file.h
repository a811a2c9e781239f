#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/base/spare_threads.h"

namespace firn::backup {

/// Backups are copied in pieces of this size.
inline constexpr std::size_t kPieceBytes = 8 << 20;

/// Runs a file system call off the io thread. Errc::io_error if it hangs, so `call` must own all that it touches.
template <class T>
Task<T> on_disk(Runtime& runtime, std::string name, std::function<Result<T>()> call) {
  return run_blocking<T>(runtime, [name = std::move(name), call = std::move(call)] { return call_drive(name, call); });
}

/// An open file. Copies share the descriptor. Errors name the file.
///
/// Threads: an io thread, which it never blocks.
class File {
 public:
  static Task<File> open(Runtime& runtime, std::filesystem::path path);
  /// A new file with mode 0600.
  static Task<File> create(Runtime& runtime, std::filesystem::path path);
  /// A file without a name, which disappears with its last copy or with the process.
  static Task<File> temporary(Runtime& runtime, std::filesystem::path directory);

  /// Opens this file while a copy of it lives, even if it has no name.
  std::filesystem::path path() const;
  Task<std::uint64_t> size() const;
  /// Shorter only at the end of the file.
  Task<std::string> read(std::uint64_t offset, std::size_t bytes) const;
  /// Syncs the bytes and drops them from the page cache, so that a later read comes from the device.
  Task<> write(std::uint64_t offset, std::string bytes) const;

 private:
  struct Descriptor;
  File(Runtime& runtime, int number, std::string name);
  static Task<File> open_with(Runtime& runtime, std::filesystem::path path, int flags);

  Runtime* runtime_;
  std::shared_ptr<const Descriptor> descriptor_;
};

}  // namespace firn::backup
