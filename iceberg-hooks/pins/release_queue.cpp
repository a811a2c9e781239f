#include "release_queue.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/redirect_error.hpp>

#include "firn/base/sleep.h"
#include "release.h"

namespace firn::iceberg {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds kReleasePause{20};

Error timed_out() {
  return client_error(Errc::slow_down, "The table is still releasing its expired files. Please try again.");
}

}  // namespace

ReleaseQueue::ReleaseQueue(PinContext& context)
    : context_(context), home_(context.runtime.io(0).get_executor()), gate_(home_) {}

Task<ReleaseQueue::TimePoint> ReleaseQueue::await(BucketId bucket, metadata::TableId id, Priority priority,
                                                  TimePoint deadline) {
  return asio::co_spawn(home_, await_at_home(bucket, id, priority, deadline), asio::use_awaitable);
}

Task<ReleaseQueue::TimePoint> ReleaseQueue::await_at_home(BucketId bucket, metadata::TableId id, Priority priority,
                                                          TimePoint deadline) {
  const auto running_max = static_cast<std::size_t>(priority);
  while (true) {
    CO_TRY(context_.check_running());
    if (std::chrono::steady_clock::now() >= deadline) co_return timed_out();
    if (running_.contains(id) || running_.size() < running_max) break;
    CO_TRY(co_await try_sleep(kReleasePause));
  }
  const bool starts = !running_.contains(id);
  if (starts && !gate_.enter()) co_return Errc::cancelled;
  if (starts) running_[id] = std::make_shared<Release>(Release{.began = std::chrono::steady_clock::now()});
  const std::shared_ptr<Release> release = running_[id];
  if (starts) asio::co_spawn(home_, run(bucket, id, Gate::Pass(gate_)), asio::detached);

  if (!release->result) {
    const auto timer = release->waiters.emplace(release->waiters.end(), home_, deadline);
    boost::system::error_code woken;
    co_await timer->async_wait(asio::redirect_error(asio::use_awaitable, woken));
    release->waiters.erase(timer);
  }
  if (!release->result) co_return timed_out();
  CO_TRY(*release->result);
  co_return release->began;
}

asio::awaitable<void> ReleaseQueue::run(BucketId bucket, metadata::TableId id, Gate::Pass) {
  Result<> result;
  try {
    result = co_await release_table(context_, bucket, id);
  } catch (const std::exception& thrown) {
    result = error(Errc::internal, thrown.what());
  }
  const std::shared_ptr<Release> release = running_.extract(id).mapped();
  release->result = std::move(result);
  for (asio::steady_timer& waiter : release->waiters) waiter.cancel();
}

Task<> ReleaseQueue::stop() { return asio::co_spawn(home_, close(), asio::use_awaitable); }

Task<> ReleaseQueue::close() {
  co_await gate_.close();
  co_return Unit{};
}

}  // namespace firn::iceberg
