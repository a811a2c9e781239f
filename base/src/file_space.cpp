#include "firn/base/file_space.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "firn/base/assert.h"
#include "firn/base/buffer.h"

namespace firn {
namespace {

constexpr std::uint64_t kPieceBytes = 1 << 20;

/// Bytes past the end of the file read as zeros.
int read_piece(int file, std::uint64_t offset_bytes, MutableBytes piece) {
  std::memset(piece.data(), 0, piece.size());
  std::size_t done = 0;
  while (done < piece.size()) {
    const ssize_t count = ::pread(file, &piece[done], piece.size() - done, static_cast<off_t>(offset_bytes + done));
    if (count < 0 && errno == EINTR) continue;
    // O_DIRECT cannot continue inside a page: the file ends there.
    if (count < 0) return errno == EINVAL && done % kPageBytes != 0 ? 0 : errno;
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return 0;
}

int write_piece(int file, std::uint64_t offset_bytes, ByteView piece) {
  std::size_t done = 0;
  while (done < piece.size()) {
    const ssize_t count = ::pwrite(file, &piece[done], piece.size() - done, static_cast<off_t>(offset_bytes + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count < 0 ? errno : EIO;
    done += static_cast<std::size_t>(count);
  }
  return 0;
}

/// Pages with data are left alone: a power cut during a rewrite could damage them.
int write_zero_pages(int file, std::uint64_t offset_bytes, ByteView piece) {
  static constexpr std::byte kZeros[kPageBytes]{};
  for (std::size_t begin = 0; begin < piece.size();) {
    std::size_t end = begin;
    while (end < piece.size() && std::memcmp(&piece[end], kZeros, kPageBytes) == 0) end += kPageBytes;
    if (const int failed = write_piece(file, offset_bytes + begin, piece.subspan(begin, end - begin))) return failed;
    begin = end + kPageBytes;
  }
  return 0;
}

}  // namespace

int fallocate_range(int file, ByteRange range) {
  while (::fallocate(file, 0, static_cast<off_t>(range.offset), static_cast<off_t>(range.length)) != 0) {
    // Seccomp filters usually return ENOSYS or EPERM.
    if (errno == ENOSYS || errno == EPERM) return EOPNOTSUPP;
    if (errno != EINTR) return errno;
  }
  return 0;
}

int fill_holes(int file, ByteRange range) {
  FIRN_ASSERT(range.offset % kPageBytes == 0 && range.length % kPageBytes == 0);
  Buffer buffer(kPieceBytes);
  for (std::uint64_t at = range.offset; at < range.end(); at += kPieceBytes) {
    const MutableBytes piece = buffer.span().first(std::min(kPieceBytes, range.end() - at));
    if (const int failed = read_piece(file, at, piece)) return failed;
    if (const int failed = write_zero_pages(file, at, piece)) return failed;
  }
  // With delayed allocation, and on NFS, the blocks are not allocated before this.
  return ::fsync(file) == 0 ? 0 : errno;
}

}  // namespace firn
