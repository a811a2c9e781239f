#pragma once

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/experimental/parallel_group.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/base/trace.h"

namespace firn {

/// Runs `tasks` at once, task i on `executor_of(i)`, and waits for all. Results in the order of the tasks.
template <class T, class ExecutorOf>
boost::asio::awaitable<std::vector<Result<T>>> gather_on(ExecutorOf executor_of, std::vector<Task<T>> tasks) {
  std::vector<Result<T>> results;
  if (tasks.empty()) co_return results;
  using Operation = decltype(boost::asio::co_spawn(executor_of(0), std::move(tasks[0]), boost::asio::deferred));
  std::vector<Operation> operations;
  operations.reserve(tasks.size());
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    operations.push_back(boost::asio::co_spawn(executor_of(i), std::move(tasks[i]), boost::asio::deferred));
  }
  auto [order, thrown, values] = co_await boost::asio::experimental::make_parallel_group(std::move(operations))
                                     .async_wait(boost::asio::experimental::wait_for_all(), boost::asio::use_awaitable);
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (thrown[i]) std::rethrow_exception(thrown[i]);
    results.push_back(std::move(values[i]));
  }
  co_return results;
}

/// Task i runs on io thread i modulo their number.
template <class T>
boost::asio::awaitable<std::vector<Result<T>>> gather(Runtime& runtime, std::vector<Task<T>> tasks) {
  return gather_on([&runtime](std::size_t i) { return runtime.io(i % runtime.io_threads()).get_executor(); },
                   std::move(tasks));
}

/// Runs `task` on `Runtime::next_worker` within the caller's span, and resumes on the caller's thread.
template <class T>
Task<T> on_worker(Runtime& runtime, Task<T> task) {
  trace::Context context;
  CO_TRACE_CONTEXT(context);
  const boost::asio::any_io_executor worker = trace::with_context(runtime.next_worker().get_executor(), context);
  co_return co_await boost::asio::co_spawn(worker, std::move(task), boost::asio::use_awaitable);
}

}  // namespace firn
