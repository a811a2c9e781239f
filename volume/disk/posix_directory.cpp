#include "disk/posix_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "firn/base/file_space.h"

namespace firn::volume::posix {
namespace {

constexpr mode_t kFileMode = 0600;
constexpr mode_t kDirectoryMode = 0700;
constexpr std::uint64_t kStatBlockBytes = 512;  // The unit of st_blocks on every file system.
/// Larger than any valid small file.
constexpr std::size_t kSmallFileBytesMax = 16U << 20;
/// Zeros written by one call where there is no fallocate: a slow drive must finish well within its timeout.
constexpr std::uint64_t kFillBytesMax = 16U << 20;

std::string parent_of(const std::string& path) {
  const auto parent = std::filesystem::path(path).parent_path();
  return parent.empty() ? "." : parent.string();
}

Result<> write_all(int file, const std::string& path, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = ::write(file, content.data(), content.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return failure(errno, "write " + path);
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

/// The kernel waits for direct writes in flight before it shrinks a file. A crash in between leaves a harmless page.
int await_direct_writes(int file, off_t size_bytes) {
  const bool done = ::ftruncate(file, size_bytes + off_t{kPageBytes}) == 0 && ::ftruncate(file, size_bytes) == 0;
  return done ? 0 : errno;
}

}  // namespace

Error failure(int error_number, const std::string& what) {
  Errc code = Errc::io_error;
  if (error_number == ENOENT) code = Errc::not_found;
  if (error_number == ENOSPC || error_number == EDQUOT) code = Errc::drive_full;
  if (error_number == ETIME) return error(Errc::request_timeout, what + ": the drive does not answer");
  // The process or the machine has none left, which is no fault of the drive, and passes.
  if (error_number == EMFILE || error_number == ENFILE || error_number == ENOMEM || error_number == ENOBUFS)
    code = Errc::slow_down;
  return error(code, what + ": " + std::generic_category().message(error_number));
}

FileDescriptor::~FileDescriptor() {
  if (value_ >= 0) ::close(value_);
}

Result<OpenedFile> open_file(const std::string& path, Disk::Open how) {
  const int flags = O_RDWR | O_CLOEXEC | (how == Disk::Open::create ? O_CREAT : 0);
  OpenedFile opened;
  int file = ::open(path.c_str(), flags | O_DIRECT, kFileMode);
  if (file < 0 && errno == EINVAL) {
    opened.direct = false;
    file = ::open(path.c_str(), flags, kFileMode);
  }
  if (file < 0) return failure(errno, "open " + path);
  opened.file = std::make_shared<FileDescriptor>(file);
  return opened;
}

Result<std::uint64_t> preallocate(int file, const std::string& path, std::uint64_t size_bytes, ByteRange range) {
  struct stat status{};
  if (::fstat(file, &status) != 0) return failure(errno, "stat " + path);
  const bool is_short = static_cast<std::uint64_t>(status.st_size) < size_bytes;
  if (is_short && ::ftruncate(file, static_cast<off_t>(size_bytes)) != 0) return failure(errno, "extend " + path);
  // Files are allocated from their start, so the number of blocks tells how far.
  const std::uint64_t blocks_bytes = static_cast<std::uint64_t>(status.st_blocks) * kStatBlockBytes;
  const std::uint64_t allocated = std::min(blocks_bytes / kPageBytes * kPageBytes, size_bytes);
  int failed = fallocate_range(file, range);
  if (failed == EOPNOTSUPP) {
    failed = range.offset == 0 && !is_short ? await_direct_writes(file, status.st_size) : 0;
    if (failed == 0 && allocated < range.end()) {
      range.length = std::min(range.length, kFillBytesMax);
      failed = fill_holes(file, range);
    }
  }
  // XFS reserves the full length before it checks the existing allocation. Ignore ENOSPC if nothing was needed.
  if (failed == ENOSPC && allocated >= range.end()) failed = 0;
  if (failed != 0) return failure(failed, "preallocate " + path);
  if (is_short && ::fsync(file) != 0) return failure(errno, "fsync " + path);
  return std::max(allocated, range.end());
}

Result<std::vector<std::string>> list(const std::string& directory) {
  DIR* handle = ::opendir(directory.c_str());
  if (handle == nullptr) return failure(errno, "open directory " + directory);
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(handle)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  const int failed = errno;
  ::closedir(handle);
  if (failed != 0) return failure(failed, "read directory " + directory);
  return names;
}

Result<> make_directories(const std::string& directory) {
  if (::mkdir(directory.c_str(), kDirectoryMode) == 0) return sync_directory(parent_of(directory));
  if (errno == ENOENT) {
    if (auto made = make_directories(parent_of(directory)); !made) return made;
    if (::mkdir(directory.c_str(), kDirectoryMode) == 0) return sync_directory(parent_of(directory));
  }
  const int failed = errno;
  struct stat status{};
  if (failed == EEXIST && ::stat(directory.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) return {};
  return failure(failed == ENOENT ? EIO : failed, "make directory " + directory);
}

Result<std::string> read_small(const std::string& path) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.value() < 0) return failure(errno, "open " + path);
  std::string content;
  char piece[4096];
  for (;;) {
    const ssize_t count = ::read(file.value(), piece, sizeof piece);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return failure(errno, "read " + path);
    if (count == 0) return content;
    content.append(piece, static_cast<std::size_t>(count));
    if (content.size() > kSmallFileBytesMax) return error(Errc::corrupt, path + ": too large");
  }
}

Result<> replace_small(const std::string& path, const std::string& content) {
  const std::string temporary = path + ".tmp";
  {
    const FileDescriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode));
    if (file.value() < 0) return failure(errno, "create " + temporary);
    if (auto written = write_all(file.value(), temporary, content); !written) return written;
    if (::fsync(file.value()) != 0) return failure(errno, "fsync " + temporary);
  }
  if (::rename(temporary.c_str(), path.c_str()) != 0) return failure(errno, "rename " + temporary);
  return sync_directory(parent_of(path));
}

Result<> remove(const std::string& path) {
  std::error_code failed;
  std::filesystem::remove_all(path, failed);
  if (failed) return failure(failed.value(), "remove " + path);
  return {};
}

Result<> sync_directory(const std::string& directory) {
  const FileDescriptor handle(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (handle.value() < 0) return failure(errno, "open directory " + directory);
  if (::fsync(handle.value()) != 0) return failure(errno, "fsync directory " + directory);
  return {};
}

Result<DiskSpace> space(const std::string& directory) {
  struct statvfs status{};
  if (::statvfs(directory.c_str(), &status) != 0) return failure(errno, "statvfs " + directory);
  struct stat entry{};
  if (::stat(directory.c_str(), &entry) != 0) return failure(errno, "stat " + directory);
  return DiskSpace{.total_bytes = status.f_blocks * status.f_frsize,
                   .free_bytes = status.f_bavail * status.f_frsize,
                   .device = entry.st_dev};
}

Result<std::shared_ptr<FileDescriptor>> lock(const std::string& path) {
  auto file = std::make_shared<FileDescriptor>(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kFileMode));
  if (file->value() < 0) return failure(errno, "open " + path);
  if (::flock(file->value(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) return error(Errc::already_exists, path + " is locked by another process");
    return failure(errno, "lock " + path);
  }
  return file;
}

}  // namespace firn::volume::posix
