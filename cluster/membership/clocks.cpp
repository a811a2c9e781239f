#include "firn/cluster/membership/clocks.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "firn/base/log.h"

namespace firn::server {
namespace {

using std::chrono::duration_cast;
using std::chrono::seconds;

bool too_far(std::chrono::milliseconds ahead) { return std::chrono::abs(ahead) > ClockComparison::kApartMax; }

}  // namespace

bool ClockComparison::heard(NodeId node, std::uint64_t unix_ms) {
  if (unix_ms == 0) return false;
  const std::chrono::milliseconds ahead(static_cast<UnixMs>(unix_ms) - clock_.now_unix_ms());
  const std::lock_guard lock(mutex_);
  const auto before = nodes_.find(node);
  const bool was_too_far = before != nodes_.end() && before->second.too_far;
  nodes_.insert_or_assign(node, Said{too_far(ahead), clock_.steady_now(), static_cast<UnixMs>(unix_ms)});
  if (!too_far(ahead) || was_too_far) return false;
  log::warn(
      "the clock of node {} is {} seconds {} this node's: synchronise the clocks; a node that is 15 minutes off "
      "rejects signed requests",
      node.value, duration_cast<seconds>(std::chrono::abs(ahead)).count(), ahead.count() > 0 ? "ahead of" : "behind");
  return true;
}

std::vector<std::pair<NodeId, UnixMs>> ClockComparison::times_of_others() const {
  const auto now = clock_.steady_now();
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<NodeId, UnixMs>> times;
  times.reserve(nodes_.size());
  for (const auto& [node, said] : nodes_) {
    const auto age = duration_cast<std::chrono::milliseconds>(now - said.at);
    if (age <= kHeardWithin) times.emplace_back(node, said.unix_ms + age.count());
  }
  return times;
}

std::map<NodeId, seconds> ClockComparison::ahead() const {
  const UnixMs own = clock_.now_unix_ms();
  std::map<NodeId, seconds> ahead;
  for (const auto& [node, time] : times_of_others()) {
    ahead.emplace(node, duration_cast<seconds>(std::chrono::milliseconds(time - own)));
  }
  return ahead;
}

UnixMs ClockComparison::now_unix_ms() const {
  // Longer than a heartbeat is under way, and far below the minute that Iceberg tolerates.
  constexpr UnixMs kAgreementMs = 5'000;
  const UnixMs own = clock_.now_unix_ms();
  std::vector<UnixMs> times{own};
  for (const auto& [node, time] : times_of_others()) times.push_back(time);
  std::ranges::sort(times);
  const UnixMs median = times[times.size() / 2];
  const auto agrees = [median](UnixMs time) { return std::abs(time - median) <= kAgreementMs; };
  return !agrees(own) && 2 * std::ranges::count_if(times, agrees) > std::ssize(times) ? median : own;
}

seconds ClockComparison::apart() const {
  seconds most{0};
  for (const auto& [node, difference] : ahead()) most = std::max(most, std::chrono::abs(difference));
  return most;
}

}  // namespace firn::server
