#pragma once

#include <array>
#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "disk/call_queue.h"
#include "firn/base/result.h"
#include "firn/base/spare_threads.h"

namespace firn::volume {

/// Runs one drive's blocking calls, such as index lookups and directory operations, on spare threads, a few at a time.
/// A hung drive thus takes no threads from other drives, and its callers time out. Progress restarts the timeout: for a
/// queued call, the return of another call; for a running call, a completed write. Reads do not count, because a frozen
/// file system still serves them.
///
/// Threads: any io thread.
class DriveCalls {
 public:
  explicit DriveCalls(std::chrono::milliseconds patience = kDrivePatience) : patience_(patience) {}

  /// Resumes on the caller's executor, even if `work` throws or the caller is cancelled. Errc::request_timeout if the
  /// drive does not respond. `work` then keeps running, so it must own everything that it uses.
  template <class T>
  Task<T> run(std::function<Result<T>()> work) {
    return run(std::move(work), patience_);
  }
  template <class T>
  Task<T> run(std::function<Result<T>()> work, std::chrono::milliseconds patience);

  /// Holds `lock` while any call is in flight, even an abandoned one, so that late I/O cannot interfere with the
  /// drive's next opener.
  void keep(const std::shared_ptr<void>& lock) { lock_ = lock; }
  std::shared_ptr<void> lock() const { return lock_.lock(); }
  /// Sets the callback for abandoned calls. Call before the drive is shared.
  void on_silence(std::function<void(const Error&)> tell) { tell_ = std::move(tell); }

  /// Counts a read, write or flush. Returns how many were already outstanding, including abandoned ones.
  unsigned begin_request() { return unanswered_++; }
  void end_request(bool changes) {
    --unanswered_;
    ++answers_[changes];
  }
  /// The number of completed writes and flushes if `changes`, or else of completed reads.
  std::uint64_t answers(bool changes) const { return answers_[changes]; }
  /// Runs the writes and flushes, or else the reads, that do not go through io_uring.
  CallQueue& transfers(bool changes) { return *transfers_[changes]; }

 private:
  /// Enough to keep a disk busy with cold look-ups.
  static constexpr unsigned kThreads = 4;
  void post(std::function<void()> call) { queue_->post(std::move(call), kThreads); }

  const std::chrono::milliseconds patience_;
  std::weak_ptr<void> lock_;
  std::function<void(const Error&)> tell_;
  // Shared with their threads, which outlive this on a hung drive.
  const std::shared_ptr<CallQueue> queue_ = std::make_shared<CallQueue>();
  const std::array<std::shared_ptr<CallQueue>, 2> transfers_{std::make_shared<CallQueue>(),
                                                             std::make_shared<CallQueue>()};
  std::atomic<unsigned> unanswered_{0};
  std::array<std::atomic<std::uint64_t>, 2> answers_{};
};

template <class T>
Task<T> DriveCalls::run(std::function<Result<T>()> work, std::chrono::milliseconds patience) {
  struct Call {
    std::atomic<bool> begun{false};
    std::atomic<bool> settled{false};  ///< Set when the call completes or is abandoned.
    std::optional<Result<T>> result;
    std::exception_ptr thrown;
  };
  struct Waiting {
    std::shared_ptr<Call> call;
    ~Waiting() { call->settled = true; }
  };
  const auto caller = co_await boost::asio::this_coro::executor;
  boost::asio::steady_timer answered(caller);
  const auto call = std::make_shared<Call>();
  const Waiting waiting{call};
  post([call, caller, &answered, work = std::move(work), lock = lock()]() mutable {
    call->begun = true;
    if (call->settled) return;
    std::optional<Result<T>> result;
    std::exception_ptr thrown;
    try {
      result = work();
    } catch (...) {
      thrown = std::current_exception();
    }
    work = nullptr;  // Destroy the captures before the caller resumes.
    lock = nullptr;
    if (call->settled.exchange(true)) return;
    boost::asio::post(caller, [call, &answered, thrown, result = std::move(result)]() mutable {
      call->result = std::move(result);
      call->thrown = thrown;
      answered.cancel();
    });
  });
  std::uint64_t seen = 0;
  for (unsigned step = 0; !call->result && !call->thrown; ++step) {
    const std::uint64_t others = call->begun ? answers(true) : queue_->returned();
    if (std::exchange(seen, others) != others) step = 0;
    if (step > 0 && queue_->waits_for_thread()) step = 0;
    if (step == kPatienceSteps && !call->settled.exchange(true)) {
      give_up_on_call();
      const Error silence = error(Errc::request_timeout, "the drive does not answer");
      if (tell_) tell_(silence);
      co_return silence;
    }
    answered.expires_after(patience / kPatienceSteps);
    co_await answered.async_wait(boost::asio::bind_cancellation_slot(
        boost::asio::cancellation_slot(), boost::asio::as_tuple(boost::asio::use_awaitable)));
  }
  if (call->thrown) std::rethrow_exception(call->thrown);
  co_return std::move(*call->result);
}

}  // namespace firn::volume
