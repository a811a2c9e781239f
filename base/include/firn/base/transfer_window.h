#pragma once

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "firn/base/mutex.h"
#include "firn/base/result.h"

/// Flow control for all transfers to and from other stores. A link has a window, which is a Budget of bytes. Each
/// transfer holds `transfer_cost` of it, and transfers start as long as the window has room. See decision 0106.
namespace firn {

/// 64 MiB in flight fill 6 Gbit/s at a round-trip time of 80 ms.
inline constexpr std::int64_t kTransferWindowBytes = 64 << 20;
/// The buffers of one connection, rounded up.
inline constexpr std::int64_t kRequestCostBytes = 512 << 10;
/// Larger bodies are streamed through buffers of at most this size, including the connection's.
inline constexpr std::int64_t kStreamCostBytes = 4 << 20;
/// A client needs this many connections to serve a full window: 128.
inline constexpr std::size_t kTransfersInFlightMax = kTransferWindowBytes / kRequestCostBytes;

/// The memory that a transfer holds while it is in flight. `body_bytes` is 0 for a request without a body.
constexpr std::int64_t transfer_cost(std::uint64_t body_bytes) {
  constexpr std::uint64_t kBufferedBytesMax = kStreamCostBytes - kRequestCostBytes;
  return kRequestCostBytes + static_cast<std::int64_t>(std::min(body_bytes, kBufferedBytesMax));
}

/// The same under a bandwidth limit, or without one if that is 0. Below 1 MiB/s every body counts as a stream, because
/// a store closes connections that are too slow.
constexpr std::int64_t transfer_cost(std::uint64_t body_bytes, std::uint64_t bytes_per_second) {
  const bool is_slow = bytes_per_second != 0 && bytes_per_second < (1 << 20);
  return is_slow && body_bytes > 0 ? kStreamCostBytes : transfer_cost(body_bytes);
}

/// A counting semaphore that serves its waiters in order, so small requests cannot starve a large one.
///
/// Threads: any io thread. It must outlive its shares and its waiters.
class Budget {
 public:
  /// Returns its units when it is destroyed, on any thread.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept : budget_(std::exchange(other.budget_, nullptr)), units_(other.units_) {}
    Share& operator=(Share&& other) noexcept {
      std::swap(budget_, other.budget_);
      std::swap(units_, other.units_);
      return *this;
    }
    ~Share() {
      if (budget_) budget_->release(units_);
    }
    explicit operator bool() const { return budget_ != nullptr; }

   private:
    friend class Budget;
    Share(Budget& budget, std::int64_t units) : budget_(&budget), units_(units) {}
    Budget* budget_ = nullptr;
    std::int64_t units_ = 0;
  };

  explicit Budget(std::int64_t units) : capacity_(units), available_(units) {}

  /// Waits for the units, even if the caller is cancelled. A request above the capacity waits for the entire budget.
  boost::asio::awaitable<Share> acquire(std::int64_t units);
  /// Takes the units at once, even if that overdraws the budget.
  Share take(std::int64_t units);
  /// Whether `acquire` would return without waiting.
  bool has(std::int64_t units) const;

 private:
  struct Waiter;
  void release(std::int64_t units);

  const std::int64_t capacity_;
  mutable Mutex mutex_;
  std::int64_t available_ FIRN_GUARDED_BY(mutex_);
  /// Shared with the handler that wakes the waiter on its own thread.
  std::deque<std::shared_ptr<Waiter>> waiters_ FIRN_GUARDED_BY(mutex_);
};

/// Turns an exception of `task` into Errc::internal.
Task<> without_exceptions(Task<> task);

/// Runs `task(i)` for each i below `count`, on the caller's io thread. The tasks start in order, and each holds
/// `cost(i)` of `window`. After a failure it starts no more, waits for the running ones, and returns the first failure.
Task<> run_in_window(Budget& window, std::size_t count, std::function<std::int64_t(std::size_t)> cost,
                     std::function<Task<>(std::size_t)> task);
/// The same for tasks of equal cost.
Task<> run_in_window(Budget& window, std::size_t count, std::int64_t cost, std::function<Task<>(std::size_t)> task);

}  // namespace firn
