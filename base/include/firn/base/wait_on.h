#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <exception>
#include <future>
#include <type_traits>
#include <utility>

#include "firn/base/assert.h"
#include "firn/base/runtime.h"

namespace firn {

/// Spawns a coroutine that throws nothing. Compiled once: spawning costs the compiler seconds for every type.
void spawn_quiet(boost::asio::io_context& context, boost::asio::awaitable<void> work);

template <class T>
boost::asio::awaitable<void> keep_promise(boost::asio::awaitable<T> task, std::promise<T> promise) {
  try {
    if constexpr (std::is_void_v<T>) {
      co_await std::move(task);
      promise.set_value();
    } else {
      promise.set_value(co_await std::move(task));
    }
  } catch (...) {
    promise.set_exception(std::current_exception());
  }
}

/// Starts a task on an io thread. The future receives its result or exception.
template <class T>
std::future<T> begin_on(boost::asio::io_context& context, boost::asio::awaitable<T> task) {
  std::promise<T> promise;
  std::future<T> result = promise.get_future();
  spawn_quiet(context, keep_promise(std::move(task), std::move(promise)));
  return result;
}

/// Runs a task on an io thread and waits for it. Never call this on an io thread.
template <class T>
T wait_on(boost::asio::io_context& context, boost::asio::awaitable<T> task) {
  FIRN_ASSERT(Runtime::current() == Runtime::kNotAnIoThread);
  return begin_on(context, std::move(task)).get();
}

}  // namespace firn
