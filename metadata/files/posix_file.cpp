#include "files/posix_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <vector>

#include "firn/base/await_descriptor.h"
#include "firn/base/byte_copy.h"
#include "firn/base/file_space.h"
#include "firn/base/try.h"

namespace firn::metadata {
namespace {

/// Returns 0 or an errno. A copy of a file may have its length without its blocks.
int allocate_blocks(int fd, std::uint64_t bytes) {
  struct stat status{};
  if (::fstat(fd, &status) != 0) return errno;
  const auto size = static_cast<std::uint64_t>(status.st_size);
  const std::uint64_t allocated = std::min(size, static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE);
  if (allocated >= bytes) return 0;
  if (const int code = fallocate_range(fd, {.offset = 0, .length = bytes}); code != EOPNOTSUPP) return code;

  // An attempt that must fail would fill the drive for a moment.
  struct statvfs space{};
  if (::fstatvfs(fd, &space) != 0) return errno;
  const std::uint64_t free_blocks = ::geteuid() == 0 ? space.f_bfree : space.f_bavail;
  if (space.f_blocks != 0 && free_blocks * space.f_frsize < bytes - allocated) return ENOSPC;
  const std::uint64_t from = allocated < size ? 0 : size / kPageBytes * kPageBytes;
  return fill_holes(fd, {.offset = from, .length = round_up_to_page(bytes) - from});
}

}  // namespace

Error system_error(int code, const std::string& doing) {
  const bool full = code == ENOSPC || code == EDQUOT;
  return error(full ? Errc::insufficient_storage : Errc::io_error,
               doing + ": " + std::generic_category().message(code));
}

/// Makes the system calls. The last owner closes the descriptor.
struct PosixFile::Descriptor {
  Descriptor(int opened, std::string name, bool may_grow) : fd(opened), path(std::move(name)), grows(may_grow) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() { ::close(fd); }

  Error failure(const char* doing) const { return system_error(errno, std::string(doing) + " " + path); }
  Result<> write_all(std::uint64_t offset_bytes, ByteView bytes) const;
  Result<std::size_t> read_some(std::uint64_t offset_bytes, MutableBytes bytes) const;
  Result<> sync_data() const;

  const int fd;
  const std::string path;
  const bool grows;  ///< File systems set space aside for it, and give it back when it is closed.
};

PosixFile& PosixFile::operator=(PosixFile&& other) noexcept {
  std::swap(file_, other.file_);
  return *this;
}

void PosixFile::close() {
  // Wait for the close so that the drive can be unmounted, but not if the drive hangs.
  constexpr std::chrono::seconds kPatience{1};
  if (file_ == nullptr || !file_->grows || on_spare_thread()) return file_.reset();
  std::vector<std::function<void()>> calls;
  calls.emplace_back([file = std::exchange(file_, nullptr)] {});
  call_drives(std::move(calls), kPatience);
}

Result<PosixFile> PosixFile::open(const std::filesystem::path& path, int flags) {
  constexpr int kMode = 0600;  // Object names and inline bodies are private.
  struct Opened {
    std::shared_ptr<const Descriptor> file;
    int failure = 0;
  };
  const std::function<Result<Opened>()> attempt = [path, flags]() -> Result<Opened> {
    int fd = ::open(path.c_str(), flags | O_CLOEXEC, kMode);
    if (fd < 0 && errno == EINVAL && (flags & O_DIRECT) != 0) {
      fd = ::open(path.c_str(), (flags & ~O_DIRECT) | O_CLOEXEC, kMode);
    }
    if (fd < 0) return Opened{.file = nullptr, .failure = errno};
    return Opened{.file = std::make_shared<const Descriptor>(fd, path.string(), (flags & O_TRUNC) != 0)};
  };
  Result<Opened> opened = Errc::internal;
  await_descriptor([&] {
    opened = call_drive("open " + path.string(), attempt);
    return opened && (opened->failure == EMFILE || opened->failure == ENFILE);
  });
  if (!opened) return opened.error();
  if (opened->failure == ENOENT) return error(Errc::not_found, "open " + path.string());
  if (opened->failure != 0) return system_error(opened->failure, "open " + path.string());
  return PosixFile(std::move(opened->file));
}

Result<> PosixFile::Descriptor::write_all(std::uint64_t offset_bytes, ByteView bytes) const {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset_bytes));
    if (written < 0) {
      if (errno == EINTR) continue;
      return failure("write");
    }
    bytes = bytes.subspan(static_cast<std::size_t>(written));
    offset_bytes += static_cast<std::uint64_t>(written);
  }
  return {};
}

Result<> PosixFile::write_all(std::uint64_t offset_bytes, ByteView bytes) {
  if (on_spare_thread()) return std::shared_ptr(file_)->write_all(offset_bytes, bytes);
  const auto copy = std::make_shared<Buffer>(bytes.size());
  copy_bytes(bytes, copy->data());
  return on_drive(file_->path,
                  [file = file_, offset_bytes, copy] { return file->write_all(offset_bytes, copy->view()); });
}

Result<std::size_t> PosixFile::Descriptor::read_some(std::uint64_t offset_bytes, MutableBytes bytes) const {
  std::size_t done = 0;
  while (done < bytes.size()) {
    const ssize_t count =
        ::pread(fd, bytes.data() + done, bytes.size() - done, static_cast<off_t>(offset_bytes + done));
    if (count < 0) {
      if (errno == EINTR) continue;
      // A direct read cannot resume within a page. The file ended there, and has grown since.
      if (errno == EINVAL && done % kPageBytes != 0) break;
      return failure("read");
    }
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return done;
}

Result<std::size_t> PosixFile::read_some(std::uint64_t offset_bytes, MutableBytes bytes) const {
  if (on_spare_thread()) return std::shared_ptr(file_)->read_some(offset_bytes, bytes);
  const auto copy = std::make_shared<Buffer>(bytes.size());
  const std::function<Result<std::size_t>()> read = [file = file_, offset_bytes, copy] {
    return file->read_some(offset_bytes, copy->span());
  };
  TRY_LET(const std::size_t count, call_drive(file_->path, read));
  copy_bytes(copy->view().first(count), bytes.data());
  return count;
}

Result<std::size_t> PosixFile::read_cached(std::uint64_t offset_bytes, MutableBytes bytes) const {
  const iovec into{bytes.data(), bytes.size()};
  const ssize_t count = ::preadv2(file_->fd, &into, 1, static_cast<off_t>(offset_bytes), RWF_NOWAIT);
  // A short read may mean end of file or a cache miss. Only a blocking read can distinguish them.
  if (count != static_cast<ssize_t>(bytes.size())) {
    return error(Errc::cancelled, file_->path + " is not in the page cache");
  }
  return bytes.size();
}

Result<> PosixFile::read_all(std::uint64_t offset_bytes, MutableBytes bytes) const {
  TRY_LET(const std::size_t count, read_some(offset_bytes, bytes));
  return count == bytes.size() ? Result<>() : error(Errc::corrupt, file_->path + " is too short");
}

Result<> PosixFile::Descriptor::sync_data() const {
  if (::fdatasync(fd) != 0) return failure("fdatasync");
  // A file in a deleted directory keeps accepting writes, which are all lost.
  struct stat status{};
  if (::fstat(fd, &status) != 0) return failure("stat");
  return status.st_nlink != 0 ? Result<>() : error(Errc::io_error, path + " was removed");
}

Result<> PosixFile::sync_data() {
  return on_drive(file_->path, [file = file_] { return file->sync_data(); });
}

Result<> PosixFile::sync() {
  return on_drive(file_->path, [file = file_] { return ::fsync(file->fd) == 0 ? Result<>() : file->failure("fsync"); });
}

Result<> PosixFile::truncate(std::uint64_t bytes) {
  return on_drive(file_->path, [file = file_, bytes] {
    return ::ftruncate(file->fd, static_cast<off_t>(bytes)) == 0 ? Result<>() : file->failure("truncate");
  });
}

Result<> PosixFile::allocate(std::uint64_t bytes) {
  return on_drive(file_->path, [file = file_, bytes]() -> Result<> {
    const int code = allocate_blocks(file->fd, bytes);
    return code == 0 ? Result<>() : system_error(code, "allocate " + file->path);
  });
}

Result<std::uint64_t> PosixFile::size() const {
  struct stat status{};
  if (::fstat(file_->fd, &status) != 0) return file_->failure("stat");
  return static_cast<std::uint64_t>(status.st_size);
}

Result<> PosixFile::lock() {
  if (::flock(file_->fd, LOCK_EX | LOCK_NB) == 0) return {};
  if (errno == EWOULDBLOCK) return error(Errc::already_exists, file_->path + " is locked by another process");
  return file_->failure("lock");
}

Result<> on_drive(const std::filesystem::path& path, std::function<Result<>()> call) {
  return call_drive(path.string(), std::move(call));
}

std::vector<Result<>> on_copies(const std::vector<std::function<Result<>()>>& calls, const CopiesOptions& options) {
  const auto results = std::make_shared<std::vector<Result<>>>(calls.size());
  std::vector<std::function<void()>> attempts;
  attempts.reserve(calls.size());
  for (std::size_t i = 0; i < calls.size(); ++i) {
    attempts.emplace_back([results, i, call = calls[i]] { (*results)[i] = call(); });
  }
  const auto enough_succeeded = [&](const std::vector<bool>& returned) {
    std::size_t succeeded = 0;
    for (std::size_t i = 0; i < returned.size(); ++i) {
      if (returned[i] && (*results)[i] && options.is_whole(i)) ++succeeded;
    }
    return succeeded >= options.enough;
  };
  const std::vector<bool> returned =
      call_drives(std::move(attempts), options.patience, {.patience = options.stall, .is_over = enough_succeeded});
  std::vector<Result<>> answers;
  answers.reserve(calls.size());
  for (std::size_t i = 0; i < calls.size(); ++i) {
    answers.push_back(returned[i] ? std::move((*results)[i]) : error(Errc::io_error, "the drive does not answer"));
  }
  return answers;
}

Result<> sync_directory(const std::filesystem::path& directory) {
  TRY_LET(PosixFile file, PosixFile::open(directory, O_RDONLY | O_DIRECTORY));
  return file.sync();
}

Result<> make_directories(const std::filesystem::path& directory) {
  if (directory.empty()) return {};
  std::error_code code;
  if (std::filesystem::is_directory(directory, code)) return {};
  TRY(make_directories(directory.parent_path()));
  TRY(on_drive(directory, [directory]() -> Result<> {
    std::error_code failure;
    std::filesystem::create_directory(directory, failure);
    return failure ? Result<>(system_error(failure.value(), "make " + directory.string())) : Result<>();
  }));
  return sync_directory(directory.has_parent_path() ? directory.parent_path() : ".");
}

}  // namespace firn::metadata
