#include "turns.h"

#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace firn::iceberg {
namespace {

constexpr std::size_t kWaitersMax = 1000;
/// Below the 60 s after which common clients stop waiting for a response.
constexpr std::chrono::seconds kWaitMax{50};

Error too_busy() { return client_error(Errc::slow_down, "Too many requests are waiting for this table. Retry"); }

}  // namespace

struct Turns::Turn::Waiter {
  explicit Waiter(const boost::asio::any_io_executor& executor) : timer(executor, kWaitMax) {}
  boost::asio::steady_timer timer;
};

Turns::Turn::~Turn() {
  const std::lock_guard lock(turns_.mutex_);
  Queue& queue = queue_->second;
  const bool held = place_ == queue.begin();
  queue.erase(place_);
  if (queue.empty()) {
    turns_.queues_.erase(queue_);
  } else if (held) {
    boost::asio::post(queue.front()->timer.get_executor(), [next = queue.front()] { next->timer.cancel(); });
  }
}

Task<std::unique_ptr<Turns::Turn>> Turns::take(std::string key) {
  const auto waiter = std::make_shared<Turn::Waiter>(co_await boost::asio::this_coro::executor);
  std::unique_ptr<Turn> turn;
  {
    const std::lock_guard lock(mutex_);
    const auto queue = queues_.try_emplace(std::move(key)).first;
    if (queue->second.size() == kWaitersMax) co_return too_busy();
    const auto place = queue->second.insert(queue->second.end(), waiter);
    turn.reset(new Turn(*this));
    turn->queue_ = queue;
    turn->place_ = place;
  }
  const auto is_first = [&] {
    const std::lock_guard lock(mutex_);
    return turn->place_ == turn->queue_->second.begin();
  };
  if (is_first()) co_return std::move(turn);
  // The wake-up runs on this thread, so it cannot come before the wait starts.
  boost::system::error_code woken;
  co_await waiter->timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, woken));
  if (!is_first()) co_return too_busy();
  co_return std::move(turn);
}

}  // namespace firn::iceberg
