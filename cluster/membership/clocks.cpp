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

/// A report ages by the steady clock, so that a step of this node's own clock shows before the next heartbeat.
std::chrono::milliseconds time_after(UnixMs reported_ms, std::chrono::steady_clock::duration age) {
  return std::chrono::milliseconds(reported_ms) + duration_cast<std::chrono::milliseconds>(age);
}

}  // namespace

bool ClockComparison::heard(NodeId node, std::uint64_t unix_ms) {
  if (unix_ms == 0) return false;
  const std::chrono::milliseconds ahead(static_cast<UnixMs>(unix_ms) - clock_.now_unix_ms());
  const std::lock_guard lock(mutex_);
  const auto before = nodes_.find(node);
  const bool was_too_far = before != nodes_.end() && too_far(before->second.ahead);
  nodes_.insert_or_assign(node, Said{ahead, clock_.steady_now(), static_cast<UnixMs>(unix_ms)});
  if (!too_far(ahead) || was_too_far) return false;
  log::warn(
      "the clock of node {} is {} seconds {} this node's: synchronise the clocks; a node that is 15 minutes off "
      "rejects signed requests",
      node.value, duration_cast<seconds>(std::chrono::abs(ahead)).count(), ahead.count() > 0 ? "ahead of" : "behind");
  return true;
}

std::map<NodeId, seconds> ClockComparison::ahead() const {
  const std::chrono::milliseconds own(clock_.now_unix_ms());
  const auto now = clock_.steady_now();
  const std::lock_guard lock(mutex_);
  std::map<NodeId, seconds> ahead;
  for (const auto& [node, said] : nodes_) {
    if (now - said.at > kHeardWithin) continue;
    ahead.emplace(node, duration_cast<seconds>(time_after(said.unix_ms, now - said.at) - own));
  }
  return ahead;
}

UnixMs ClockComparison::now_unix_ms() const {
  // Longer than a heartbeat is under way, and far below the minute that Iceberg tolerates.
  constexpr UnixMs kAgreementMs = 5'000;
  const UnixMs own = clock_.now_unix_ms();
  const auto now = clock_.steady_now();
  std::vector<UnixMs> times{own};
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [node, said] : nodes_) {
      if (now - said.at <= kHeardWithin) times.push_back(time_after(said.unix_ms, now - said.at).count());
    }
  }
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
