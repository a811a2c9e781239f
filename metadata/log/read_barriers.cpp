#include "log/read_barriers.h"

#include <algorithm>
#include <utility>

namespace firn::metadata {

/// Requires the lock. Each request has a new number, because a response to an older one does not cover newer readers.
void ReadBarriers::ask(Clock::time_point now) {
  ++request_;
  for (Waiting& waiting : next_) {
    waiting.request = request_;
    asked_.push_back(std::move(waiting));
  }
  next_.clear();
  if (in_flight_.size() == kInFlightMax) in_flight_.pop_front();  // Only a retry exceeds the limit.
  in_flight_.push_back({request_, now});
  ask_(request_);
}

/// Requires the lock.
void ReadBarriers::ask_if_allowed(Clock::time_point now) {
  if (asked_.empty()) in_flight_.clear();  // No reader needs them, so nothing would retry a lost one.
  if (!next_.empty() && in_flight_.size() < in_flight_allowed_) ask(now);
}

void ReadBarriers::add(Barrier reached, Clock::time_point now) {
  std::unique_lock lock(mutex_);
  if (!closed_) {
    Result<> closed = closed_;
    lock.unlock();
    return reached(std::move(closed));
  }
  next_.push_back({std::move(reached), now + patience_});
  ask_if_allowed(now);
}

void ReadBarriers::answered(std::uint64_t request, std::uint64_t index, Clock::time_point now) {
  std::vector<Waiting> reached;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(asked_, [&](Waiting& waiting) {
      if (waiting.request > request) return false;
      if (applied_ >= index) {
        reached.push_back(std::move(waiting));
      } else {
        answered_.emplace(index, std::move(waiting));
      }
      return true;
    });
    for (; !in_flight_.empty() && in_flight_.front().request <= request; in_flight_.pop_front()) {
      if (in_flight_.front().request != request) continue;
      const std::int64_t spacings = (now - in_flight_.front().at) / kSpacing;
      in_flight_allowed_ = static_cast<std::size_t>(std::clamp<std::int64_t>(spacings, 1, kInFlightMax));
    }
    ask_if_allowed(now);
  }
  for (Waiting& waiting : reached) waiting.reached({});
}

void ReadBarriers::applied(std::uint64_t index) {
  std::vector<Waiting> reached;
  {
    const std::lock_guard lock(mutex_);
    applied_ = std::max(applied_, index);
    const auto end = answered_.upper_bound(applied_);
    for (auto waiting = answered_.begin(); waiting != end; ++waiting) reached.push_back(std::move(waiting->second));
    answered_.erase(answered_.begin(), end);
  }
  for (Waiting& waiting : reached) waiting.reached({});
}

void ReadBarriers::tick(Clock::time_point now) {
  std::vector<Waiting> late;
  {
    const std::lock_guard lock(mutex_);
    const auto take_late = [&](Waiting& waiting) {
      if (waiting.until > now) return false;
      late.push_back(std::move(waiting));
      return true;
    };
    std::erase_if(next_, take_late);
    std::erase_if(asked_, take_late);
    for (auto waiting = answered_.begin(); waiting != answered_.end();) {
      waiting = take_late(waiting->second) ? answered_.erase(waiting) : std::next(waiting);
    }
    // While a reader is in `asked_`, the latest request is in flight.
    if (!asked_.empty() && now - std::max(in_flight_.front().at, retried_at_) >= ask_again_) {
      retried_at_ = now;
      ask(now);
    }
    ask_if_allowed(now);
  }
  for (Waiting& waiting : late) waiting.reached(no_leader_error());
}

Error no_leader_error() {
  Error failure =
      client_error(Errc::durability_unavailable, "This node cannot reach a majority of the metadata nodes.");
  failure.detail = "no response from a metadata leader";
  return failure;
}

void ReadBarriers::leader_changed() {
  const std::lock_guard lock(mutex_);
  if (!asked_.empty() || !next_.empty()) ask(Clock::now());
}

void ReadBarriers::close(const Error& why) {
  std::vector<Waiting> all;
  {
    const std::lock_guard lock(mutex_);
    closed_ = why;
    for (std::vector<Waiting>* waiting : {&next_, &asked_}) {
      all.insert(all.end(), std::make_move_iterator(waiting->begin()), std::make_move_iterator(waiting->end()));
      waiting->clear();
    }
    for (auto& [index, waiting] : answered_) all.push_back(std::move(waiting));
    answered_.clear();
  }
  for (Waiting& waiting : all) waiting.reached(why);
}

}  // namespace firn::metadata
