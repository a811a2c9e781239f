#include "disk/thread_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <system_error>

#include "firn/base/log.h"

namespace firn::volume {
namespace {

constexpr std::chrono::milliseconds kShortagePause{10};
/// A shortage is logged once it has lasted a second.
constexpr unsigned kAttemptsBeforeWarning = 100;

std::int32_t count_or_errno(ssize_t result) { return result < 0 ? -errno : static_cast<std::int32_t>(result); }

ThreadLoop::Call read_call(std::shared_ptr<posix::FileDescriptor> file, std::uint64_t offset_bytes, MutableBytes into) {
  auto run = [file = std::move(file), offset = static_cast<off_t>(offset_bytes), into] {
    return count_or_errno(::pread(file->value(), into.data(), into.size(), offset));
  };
  return {.run = std::move(run), .memory = into, .changes = false};
}

ThreadLoop::Call write_call(std::shared_ptr<posix::FileDescriptor> file, std::uint64_t offset_bytes, ByteView bytes) {
  auto run = [file = std::move(file), offset = static_cast<off_t>(offset_bytes), bytes] {
    return count_or_errno(::pwrite(file->value(), bytes.data(), bytes.size(), offset));
  };
  return {.run = std::move(run), .memory = bytes, .changes = true};
}

ThreadLoop::Call sync_call(std::shared_ptr<posix::FileDescriptor> file) {
  auto run = [file = std::move(file)] { return count_or_errno(::fdatasync(file->value())); };
  return {.run = std::move(run), .memory = {}, .changes = true};
}

}  // namespace

boost::asio::awaitable<std::int32_t> ThreadFile::run(ThreadLoop::Call call) {
  const bool is_sync = call.memory.empty();
  for (unsigned attempt = 1;; ++attempt) {
    const std::int32_t result = co_await loops_.threads().request(*calls_, call);
    if (result == -EINTR) continue;
    if (!is_shortage(result) || (is_sync && !may_repeat_sync(result))) co_return result;
    if (attempt == kAttemptsBeforeWarning) {
      log::warn("{}: waiting for system resources: {}", path_, std::generic_category().message(-result));
    }
    boost::asio::steady_timer pause(co_await boost::asio::this_coro::executor, kShortagePause);
    co_await pause.async_wait(boost::asio::bind_cancellation_slot(boost::asio::cancellation_slot(),
                                                                  boost::asio::as_tuple(boost::asio::use_awaitable)));
  }
}

Task<> ThreadFile::read(std::uint64_t offset_bytes, MutableBytes into) {
  while (!into.empty()) {
    const std::int32_t count = co_await run(read_call(file_, offset_bytes, into));
    if (count < 0) co_return posix::failure(-count, "read " + path_);
    if (count == 0) co_return error(Errc::io_error, "read " + path_ + ": unexpected end of file");
    offset_bytes += static_cast<std::uint32_t>(count);
    into = into.subspan(static_cast<std::size_t>(count));
  }
  co_return Unit{};
}

Task<> ThreadFile::read_two(ReadPart first, ReadPart second) {
  CO_TRY(co_await ThreadFile::read(first.offset_bytes, first.into));
  co_return co_await ThreadFile::read(second.offset_bytes, second.into);
}

Task<> ThreadFile::write(std::uint64_t offset_bytes, ByteView bytes) {
  while (!bytes.empty()) {
    const std::int32_t count = co_await run(write_call(file_, offset_bytes, bytes));
    if (count < 0) co_return posix::failure(-count, "write " + path_);
    if (count == 0) co_return error(Errc::io_error, "write " + path_ + ": nothing was written");
    offset_bytes += static_cast<std::uint32_t>(count);
    bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
  co_return Unit{};
}

Task<> ThreadFile::sync() { co_return synced(co_await run(sync_call(file_))); }

Result<> ThreadFile::synced(std::int32_t result) const {
  if (result == -ETIME) return posix::failure(ETIME, "fdatasync " + path_);
  if (result < 0) return error(Errc::io_error, posix::failure(-result, "fdatasync " + path_).detail);
  // Data in a removed file disappears with its last descriptor.
  struct stat status{};
  if (::fstat(file_->value(), &status) != 0) return posix::failure(errno, "fstat " + path_);
  return status.st_nlink > 0 ? Result<>() : error(Errc::io_error, path_ + " was removed");
}

Task<std::uint64_t> ThreadFile::preallocate(std::uint64_t size_bytes, ByteRange range) {
  std::function<Result<std::uint64_t>()> work = [file = file_, path = path_, size_bytes, range] {
    return posix::preallocate(file->value(), path, size_bytes, range);
  };
  co_return co_await calls_->run(std::move(work));
}

}  // namespace firn::volume
