#include "connections.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "transfer.h"

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kIdleBeforeEviction{1'000};
/// A waiting request looks for an idle download this often.
constexpr std::chrono::milliseconds kEvictionPoll{250};

}  // namespace

Connections::Connections(asio::any_io_executor executor, const Target& target)
    : executor_(std::move(executor)), held_max_(target.connections_max), waiting_max_(target.waiting_max) {}

Task<> Connections::Slot::acquire(Time deadline) {
  owner_.waiting_.push_back(this);
  owner_.grant();
  if (owner_.waiting_.size() > owner_.waiting_max_) co_return error(Errc::slow_down, "too many requests are waiting");
  while (!held_) {
    if (owner_.closed_) co_return error(Errc::cancelled, "cancelled");
    owner_.evict_idle();
    if (held_) break;
    if (SteadyClock::now() >= deadline) co_return error(Errc::slow_down, "all connections are busy");
    wake_.expires_after(kEvictionPoll);
    boost::system::error_code ignored;
    co_await wake_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  co_return Unit{};
}

void Connections::Slot::release() {
  (std::exchange(held_, false) ? owner_.held_ : owner_.waiting_).remove(this);
  idle_ = nullptr;
  owner_.grant();
}

void Connections::Slot::set_idle(Transfer* transfer) {
  idle_ = transfer;
  idle_since_ = SteadyClock::now();
}

void Connections::grant() {
  while (held_.size() < held_max_ && !waiting_.empty()) {
    held_.splice(held_.end(), waiting_, waiting_.begin());
    held_.back()->held_ = true;
    held_.back()->wake_.cancel();
  }
}

void Connections::evict_idle() {
  const Time limit = SteadyClock::now() - kIdleBeforeEviction;
  const auto found = std::ranges::find_if(held_, [limit](const Slot* slot) {
    return slot->idle_ != nullptr && (slot->idle_since_ <= limit || slot->idle_->ended());
  });
  if (found == held_.end()) return;
  Slot& slot = **found;
  slot.idle_->end(Attempt::End::broken, "the idle download was closed for another request");
  slot.release();
}

void Connections::close() {
  closed_ = true;
  for (Slot* slot : waiting_) slot->wake_.cancel();
}

}  // namespace firn::outbound
