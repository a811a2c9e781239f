#include "firn/gateway/load_tally.h"

#include <utility>

namespace firn::gateway {

LoadTally::Counts& LoadTally::Counts::operator+=(const Counts& other) {
  requests += other.requests;
  delayed += other.delayed;
  rejected += other.rejected;
  received_bytes += other.received_bytes;
  sent_bytes += other.sent_bytes;
  return *this;
}

void LoadTally::advance(Time now) {
  if (now - read_ > kWatchTimeout) watched_ = false;
  const auto age = now - current_start_;
  if (!watched_ || age >= 2 * kWindow) {
    previous_.clear();
    current_.clear();
    current_start_ = now;
    previous_start_ = watched_ ? now - kWindow : now;
  } else if (age >= kWindow) {
    previous_ = std::exchange(current_, {});
    previous_start_ = std::exchange(current_start_, current_start_ + kWindow);
  }
}

void LoadTally::add(Source source, const Counts& counts, Time now) {
  const std::lock_guard lock(mutex_);
  advance(now);
  if (!watched_) return;
  if (current_.size() >= kSourcesMax && !current_.contains(source)) source = {};
  current_[std::move(source)] += counts;
}

LoadTally::Reading LoadTally::read(Time now) {
  const std::lock_guard lock(mutex_);
  advance(now);
  watched_ = true;
  read_ = now;
  Reading reading{now - previous_start_, previous_};
  for (const auto& [source, counts] : current_) reading.rows[source] += counts;
  return reading;
}

LoadTally& load_tally() {
  static LoadTally tally;
  return tally;
}

}  // namespace firn::gateway
