#include "firn/base/transfer_window.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>

#include "firn/base/gate.h"

namespace firn {
namespace {

namespace asio = boost::asio;

struct WindowRun {
  std::function<Task<>(std::size_t)> task;
  Result<> result = {};
};

Task<> call_task(WindowRun& run, std::size_t index) { co_return co_await run.task(index); }

asio::awaitable<void> run_task(WindowRun& run, std::size_t index, Budget::Share share,
                               [[maybe_unused]] Gate::Pass pass) {
  // A local is destroyed before the parameters. The window may be destroyed once the pass is released.
  const Budget::Share held = std::move(share);
  Result<> done = co_await without_exceptions(call_task(run, index));
  if (run.result) run.result = std::move(done);
}

}  // namespace

struct Budget::Waiter {
  Waiter(const asio::any_io_executor& executor, std::int64_t wanted)
      : units(wanted), granted(executor, asio::steady_timer::time_point::max()) {}
  const std::int64_t units;
  asio::steady_timer granted;
};

asio::awaitable<Budget::Share> Budget::acquire(std::int64_t units) {
  units = std::min(units, capacity_);
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  std::shared_ptr<Waiter> waiter;
  {
    const MutexLock lock(mutex_);
    if (waiters_.empty() && available_ >= units) {
      available_ -= units;
    } else {
      waiter = waiters_.emplace_back(std::make_shared<Waiter>(executor, units));
    }
  }
  // The wake-up is posted to this thread, so it cannot run before the wait has begun.
  if (waiter) {
    co_await waiter->granted.async_wait(
        asio::bind_cancellation_slot(asio::cancellation_slot(), asio::as_tuple(asio::use_awaitable)));
  }
  co_return Share(*this, units);
}

Budget::Share Budget::take(std::int64_t units) {
  const MutexLock lock(mutex_);
  available_ -= units;
  return {*this, units};
}

bool Budget::has(std::int64_t units) const {
  const MutexLock lock(mutex_);
  return waiters_.empty() && available_ >= std::min(units, capacity_);
}

void Budget::release(std::int64_t units) {
  const MutexLock lock(mutex_);
  available_ += units;
  while (!waiters_.empty() && waiters_.front()->units <= available_) {
    std::shared_ptr<Waiter> next = std::move(waiters_.front());
    waiters_.pop_front();
    available_ -= next->units;
    const asio::any_io_executor executor = next->granted.get_executor();
    asio::post(executor, [waiter = std::move(next)] { waiter->granted.cancel(); });
  }
}

Task<> without_exceptions(Task<> task) {
  try {
    co_return co_await std::move(task);
  } catch (const std::exception& thrown) {
    co_return error(Errc::internal, thrown.what());
  }
}

Task<> run_in_window(Budget& window, std::size_t count, std::function<std::int64_t(std::size_t)> cost,
                     std::function<Task<>(std::size_t)> task) {
  // The tasks refer to this frame, so a cancellation must not unwind it.
  const bool threw_if_cancelled = co_await asio::this_coro::throw_if_cancelled();
  co_await asio::this_coro::throw_if_cancelled(false);
  const asio::any_io_executor executor = co_await asio::this_coro::executor;  // It has the caller's span.
  WindowRun run{.task = std::move(task)};
  Gate gate(executor);
  for (std::size_t i = 0; i < count && run.result; ++i) {
    Budget::Share share = co_await window.acquire(cost(i));
    if (!run.result || !gate.enter()) break;
    asio::co_spawn(executor, run_task(run, i, std::move(share), Gate::Pass(gate)), asio::detached);
  }
  co_await gate.close();
  co_await asio::this_coro::throw_if_cancelled(threw_if_cancelled);
  co_return run.result;
}

Task<> run_in_window(Budget& window, std::size_t count, std::int64_t cost, std::function<Task<>(std::size_t)> task) {
  return run_in_window(window, count, [cost](std::size_t) { return cost; }, std::move(task));
}

}  // namespace firn
