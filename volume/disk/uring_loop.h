#pragma once

#include <liburing.h>

#include <array>
#include <boost/asio/async_result.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "disk/completion.h"
#include "disk/drive_calls.h"
#include "disk/pending_requests.h"
#include "firn/base/buffer.h"
#include "firn/base/result.h"

namespace firn::volume {

/// The most outstanding requests per drive that an io thread submits inline. Kernel workers submit the rest. A disk's
/// queue has at least 64 slots, a large request takes several, and a submitter sleeps if it is full.
inline constexpr unsigned kHandedOverMax = 24;

/// One io_uring, served by one io thread.
///
/// Threads: made and used on the thread that runs `context`; destroyed after that thread has ended.
/// Cost: requests queued in one turn of the loop are submitted by one io_uring_enter at its end.
/// Memory: the rings, up to 100 KiB, and 100 bytes for each request that was ever under way at once. The regions that
/// large buffers lie in are pinned at their first use, where the kernel and its limit of locked memory let them.
class UringLoop {
 public:
  /// Fails if the kernel rejects io_uring or lacks a feature that the loop needs.
  static Result<std::unique_ptr<UringLoop>> make(boost::asio::io_context& context, std::chrono::milliseconds patience,
                                                 unsigned entries);
  /// The number of submission entries with which `rings` rings fit a limit of locked memory. Linux counts rings
  /// against that limit before 5.12 and from 6.14 on.
  static unsigned entries_within(std::uint64_t locked_bytes_max, std::size_t rings);
  ~UringLoop();
  UringLoop(const UringLoop&) = delete;
  UringLoop& operator=(const UringLoop&) = delete;

  /// Queues the request that `prepare(sqe)` describes, and yields the kernel's result: a count or -errno. -ETIME if the
  /// drive completes no request of this kind within `patience`. The request's memory and the drive's lock are then held
  /// until it completes. Coroutines must run directly on the io_context, without a strand, because the loop resumes
  /// them inline.
  template <class Prepare>
  boost::asio::awaitable<std::int32_t> request(DriveCalls& drive, Prepare prepare) {
    Completion completion;
    co_return co_await boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(std::int32_t)>(
        [this, &drive, &completion, &prepare](auto handler) {
          completion.emplace(std::move(handler));
          start(drive, completion, prepare);
        },
        boost::asio::use_awaitable);
  }

  /// Queues a request for a completion that was filled by the caller.
  template <class Prepare>
  void start(DriveCalls& drive, Completion& completion, const Prepare& prepare) {
    io_uring_sqe* sqe = next_entry();
    prepare(sqe);
    io_uring_sqe_set_data(sqe, &await_answer(drive, completion, *sqe));
  }

  /// Prepare a read or a write, with a registered buffer if possible. Otherwise pinning the pages is a quarter of the
  /// request's cost.
  void prepare_read(io_uring_sqe* sqe, int file, MutableBytes into, std::uint64_t offset_bytes);
  void prepare_write(io_uring_sqe* sqe, int file, ByteView bytes, std::uint64_t offset_bytes);

 private:
  enum class Pinning : std::uint8_t { untried, pinned, refused };
  using Request = PendingRequests::Request;

  UringLoop(boost::asio::io_context& context, std::chrono::milliseconds patience);
  Result<> open(unsigned entries);
  Result<> check_features();
  /// The region that `memory` lies in, if the kernel has pinned it for this ring.
  std::optional<int> pinned_region(const std::byte* memory);
  bool pin(std::size_t region);
  /// Returns a free submission entry, first submitting the queue if it is full. Schedules the submission.
  io_uring_sqe* next_entry();
  void submit();
  void await_events();
  void reap();
  bool has_left_some();
  Request& await_answer(DriveCalls& drive, Completion& waiter, io_uring_sqe& sqe);

  boost::asio::io_context& context_;
  PendingRequests pending_;
  boost::asio::posix::stream_descriptor events_;
  std::uint64_t event_count_ = 0;
  io_uring ring_{};
  std::array<Pinning, Buffer::kRegions> regions_{};
  bool opened_ = false;
  bool submit_scheduled_ = false;
};

}  // namespace firn::volume
