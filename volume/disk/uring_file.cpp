#include "disk/uring_file.h"

#include <cerrno>

namespace firn::volume {
namespace {

bool is_passing(std::int32_t result) { return result == -EINTR || is_shortage(result); }

}  // namespace

Task<> UringFile::read(std::uint64_t offset_bytes, MutableBytes into) {
  UringLoop* const loop = loops_.ring();
  while (loop != nullptr && !into.empty()) {
    const std::int32_t count = co_await loop->request(*calls_, [this, loop, offset_bytes, into](io_uring_sqe* sqe) {
      loop->prepare_read(sqe, file_->value(), into, offset_bytes);
    });
    if (is_passing(count)) break;
    if (count < 0) co_return posix::failure(-count, "read " + path_);
    if (count == 0) co_return error(Errc::io_error, "read " + path_ + ": unexpected end of file");
    offset_bytes += static_cast<std::uint32_t>(count);
    into = into.subspan(static_cast<std::size_t>(count));
  }
  if (into.empty()) co_return Unit{};
  co_return co_await ThreadFile::read(offset_bytes, into);
}

/// Two requests that one coroutine waits for.
struct TwoAnswers {
  Completion first;
  Completion second;
  Completion resume;
  std::array<std::int32_t, 2> results{};
  unsigned open = 2;

  void answered(std::size_t which, std::int32_t result) {
    results[which] = result;
    if (--open == 0) resume.complete(0);
  }
};

Task<> UringFile::read_two(ReadPart first, ReadPart second) {
  UringLoop* const loop = loops_.ring();
  if (loop == nullptr) co_return co_await ThreadFile::read_two(first, second);
  const auto counts = co_await read_apart(*loop, first, second);
  std::array<std::size_t, 2> done{};
  for (std::size_t i = 0; i < done.size(); ++i) {
    if (counts[i] < 0 && !is_passing(counts[i])) co_return posix::failure(-counts[i], "read " + path_);
    done[i] = counts[i] < 0 ? 0 : static_cast<std::size_t>(counts[i]);
  }
  // Short reads are rare, so finish with ordinary reads.
  CO_TRY(co_await read(first.offset_bytes + done[0], first.into.subspan(done[0])));
  co_return co_await read(second.offset_bytes + done[1], second.into.subspan(done[1]));
}

boost::asio::awaitable<std::array<std::int32_t, 2>> UringFile::read_apart(UringLoop& loop, const ReadPart& first,
                                                                          const ReadPart& second) {
  TwoAnswers answers;
  co_await boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(std::int32_t)>(
      [this, &loop, &answers, &first, &second](auto handler) {
        answers.resume.emplace(std::move(handler));
        answers.first.emplace([&answers](std::int32_t result) { answers.answered(0, result); });
        answers.second.emplace([&answers](std::int32_t result) { answers.answered(1, result); });
        const auto prepare = [this, &loop](const ReadPart& part) {
          return [this, &loop, &part](io_uring_sqe* sqe) {
            loop.prepare_read(sqe, file_->value(), part.into, part.offset_bytes);
          };
        };
        loop.start(*calls_, answers.first, prepare(first));
        loop.start(*calls_, answers.second, prepare(second));
      },
      boost::asio::use_awaitable);
  co_return answers.results;
}

Task<> UringFile::write(std::uint64_t offset_bytes, ByteView bytes) {
  UringLoop* const loop = loops_.ring();
  while (loop != nullptr && !bytes.empty()) {
    const std::int32_t count = co_await loop->request(*calls_, [this, loop, offset_bytes, bytes](io_uring_sqe* sqe) {
      loop->prepare_write(sqe, file_->value(), bytes, offset_bytes);
    });
    if (is_passing(count)) break;
    if (count < 0) co_return posix::failure(-count, "write " + path_);
    if (count == 0) co_return error(Errc::io_error, "write " + path_ + ": nothing was written");
    offset_bytes += static_cast<std::uint32_t>(count);
    bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
  if (bytes.empty()) co_return Unit{};
  co_return co_await ThreadFile::write(offset_bytes, bytes);
}

Task<> UringFile::sync() {
  if (UringLoop* const loop = loops_.ring()) {
    const std::int32_t result = co_await loop->request(
        *calls_, [this](io_uring_sqe* sqe) { io_uring_prep_fsync(sqe, file_->value(), IORING_FSYNC_DATASYNC); });
    if (!may_repeat_sync(result)) co_return synced(result);
  }
  co_return co_await ThreadFile::sync();
}

}  // namespace firn::volume
