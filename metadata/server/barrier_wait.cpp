#include "server/barrier_wait.h"

#include <algorithm>
#include <atomic>
#include <boost/asio/async_result.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "firn/base/metrics.h"
#include "firn/base/runtime.h"
#include "firn/base/trace.h"

namespace firn::metadata {
namespace {

using BarrierWaiter = boost::asio::async_result<boost::asio::use_awaitable_t<>, void(Result<>)>::handler_type;

/// Waiters that share one barrier of each log. None may join after `ask_logs`, because that barrier could be older than
/// it.
struct BarrierRound {
  ReplicatedLog* log = nullptr;
  ReplicatedLog* other = nullptr;
  boost::asio::any_io_executor executor;
  std::vector<BarrierWaiter> waiters;
  bool asked = false;
  Result<> result, other_result;  ///< Each is written by one log's thread.
  std::atomic<int> results_missing = 0;
};
/// Shared by the logs' callbacks, which end in any order.
using RoundPtr = std::shared_ptr<BarrierRound>;

void resume_waiters(BarrierRound& round) {
  const Result<>& result = round.result ? round.other_result : round.result;
  for (BarrierWaiter& waiter : std::exchange(round.waiters, {})) std::move(waiter)(result);
}

void ask_logs(const RoundPtr& round) {
  round->asked = true;
  round->results_missing = round->other != nullptr ? 2 : 1;
  const auto ask = [&round](ReplicatedLog& log, Result<>& into) {
    log.read_barrier([round, &into](Result<> reached) {
      into = std::move(reached);
      if (--round->results_missing == 0) boost::asio::post(round->executor, [round] { resume_waiters(*round); });
    });
  };
  ask(*round->log, round->result);
  if (round->other != nullptr) ask(*round->other, round->other_result);
}

void join_round(BarrierWaiter waiter, ReplicatedLog* log, ReplicatedLog* other) {
  static Counter& waits = metrics().counter("firn_metadata_read_barriers_total", "Waits for a metadata read barrier");
  waits.add();
  thread_local std::vector<std::weak_ptr<BarrierRound>> open_rounds;
  const boost::asio::any_io_executor executor = waiter.get_executor();
  std::erase_if(open_rounds, [](const auto& each) {
    const RoundPtr round = each.lock();
    return !round || round->asked;
  });
  for (const auto& each : open_rounds) {
    const RoundPtr round = each.lock();
    if (round->log != log || round->other != other || round->executor != executor) continue;
    round->waiters.push_back(std::move(waiter));
    return;
  }
  auto round = std::make_shared<BarrierRound>();
  round->log = log;
  round->other = other;
  round->executor = executor;
  round->waiters.push_back(std::move(waiter));
  // The executor of another thread may run its handlers elsewhere.
  if (Runtime::current() == Runtime::kNotAnIoThread) return ask_logs(round);
  open_rounds.push_back(round);
  boost::asio::post(executor, [round = std::move(round)] { ask_logs(round); });
}

}  // namespace

Task<> await_read_barrier(ReplicatedLog& log, ReplicatedLog* other) {
  Task<> wait = boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(Result<>)>(
      &join_round, boost::asio::use_awaitable, &log, other);
  return trace::spanned("metadata barrier", std::move(wait));
}

}  // namespace firn::metadata
