#include "concurrency.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <exception>
#include <utility>

#include "firn/base/gate.h"

namespace firn::tiers {
namespace {

struct ConcurrentTasks {
  std::function<Task<>(std::size_t)> task;
  std::size_t count = 0;
  std::size_t next = 0;
  Result<> result = {};
};

boost::asio::awaitable<void> take_tasks(ConcurrentTasks* batch, [[maybe_unused]] Gate::Pass pass) {
  while (batch->result && batch->next < batch->count) {
    Result<> done = co_await without_exceptions(batch->task(batch->next++));
    if (batch->result) batch->result = std::move(done);
  }
}

}  // namespace

Task<> without_exceptions(Task<> task) {
  try {
    co_return co_await std::move(task);
  } catch (const std::exception& thrown) {
    co_return error(Errc::internal, thrown.what());
  }
}

Task<> run_concurrently(Runtime& runtime, std::size_t count, std::size_t width,
                        std::function<Task<>(std::size_t)> task) {
  // The caller's executor has its span.
  const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
  ConcurrentTasks batch{.task = std::move(task), .count = count};
  Gate gate(runtime.io(Runtime::current()).get_executor());
  for (std::size_t i = 0; i < std::min(count, width) && gate.enter(); ++i) {
    boost::asio::co_spawn(executor, take_tasks(&batch, Gate::Pass(gate)), boost::asio::detached);
  }
  co_await gate.close();
  co_return batch.result;
}

}  // namespace firn::tiers
