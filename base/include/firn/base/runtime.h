#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn {

/// The pools for calls that may block. They are separate so that slow work cannot delay a read.
enum class Pool : std::uint8_t {
  general,     ///< Parsing, hashing and short system calls.
  reads,       ///< Metadata reads that miss the caches.
  long_tasks,  ///< Backups and checks of the whole metadata.
};

struct PoolSizes {
  std::size_t general = 4;
  std::size_t reads = 0, long_tasks = 0;  ///< 0: the general pool does that work too.
};

/// The process's threads: one io_context per io thread, and pools for calls that may block.
///
/// Threads: `run` and `stop` from the main thread; all else from anywhere.
/// An **io thread** runs one io_context and never blocks; work started there stays there. Thread 0 has the state of the
/// background jobs.
class Runtime {
 public:
  explicit Runtime(std::size_t io_threads, PoolSizes pools = {});
  Runtime(std::size_t io_threads, std::size_t blocking_threads) : Runtime(io_threads, {.general = blocking_threads}) {}
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  std::size_t io_threads() const { return contexts_.size(); }
  boost::asio::io_context& io(std::size_t index) { return *contexts_[index]; }
  boost::asio::thread_pool& blocking(Pool pool = Pool::general);
  /// Each io thread but the first in turn, for a background job's work on one extent or file.
  boost::asio::io_context& next_worker();

  /// The caller's io thread number, or `kNotAnIoThread`.
  static std::size_t current();
  static constexpr std::size_t kNotAnIoThread = static_cast<std::size_t>(-1);

  /// Starts the io threads and returns at once.
  void start();
  /// Stops the contexts and joins every thread. Queued work is dropped, so close all gates first.
  void stop();

 private:
  std::vector<std::unique_ptr<boost::asio::io_context>> contexts_;
  std::vector<boost::asio::executor_work_guard<boost::asio::io_context::executor_type>> guards_;
  std::unique_ptr<boost::asio::thread_pool> general_, reads_, long_tasks_;  // The last two may be null.
  std::atomic<std::size_t> workers_given_ = 0;
  std::vector<std::thread> threads_;
};

/// Names the calling thread for `top` and profilers. At most 15 characters.
void name_this_thread(const char* name);

/// Runs `work` (returning Result<T>) on a blocking pool; resumes on the caller's executor, also when `work` throws or
/// the caller is cancelled meanwhile: no frame of the caller ever runs on the pool. Work once started is not
/// interrupted.
template <class T>
Task<T> run_blocking(Runtime& runtime, std::function<Result<T>()> work, Pool pool = Pool::general) {
  const auto caller = co_await boost::asio::this_coro::executor;
  auto start = [&runtime, &work, &caller, pool](auto handler) {
    boost::asio::post(runtime.blocking(pool), [work = std::move(work), handler = std::move(handler),
                                               guard = boost::asio::make_work_guard(caller)]() mutable {
      Result<T> result = Errc::internal;
      std::exception_ptr thrown;
      try {
        result = work();
      } catch (...) {
        thrown = std::current_exception();
      }
      work = nullptr;  // Destroy the captures before the caller resumes.
      boost::asio::post(guard.get_executor(), [handler = std::move(handler), thrown = std::move(thrown),
                                               result = std::move(result)]() mutable {
        std::move(handler)(std::move(thrown), std::move(result));
      });
    });
  };
  co_return co_await boost::asio::async_initiate<const boost::asio::use_awaitable_t<>,
                                                 void(std::exception_ptr, Result<T>)>(start,
                                                                                      boost::asio::use_awaitable);
}

}  // namespace firn
