#include "server/cluster_clock.h"

#include <algorithm>
#include <vector>

#include "command/command.h"

namespace firn::metadata {
namespace {

constexpr std::int64_t kSecond = 1'000;
/// A slower response could be wrong by its round-trip time.
constexpr std::int64_t kAnswerMax = kSecond;
/// A node that has not reported for this long is ignored.
constexpr std::int64_t kSaidWithin = 3'600 * kSecond;
/// A node that has been silent for longer may be restarting with another release. Nodes are asked every 10 s.
constexpr std::int64_t kReleaseKnownFor = 15 * kSecond;
/// A clock that is further behind the state's time than this counts as slow.
constexpr std::int64_t kBehindMax = 60 * kSecond;

}  // namespace

std::int64_t ClusterClock::question() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(steady_now().time_since_epoch()).count();
}

UnixMs ClusterClock::now_unix_ms() const {
  const UnixMs own = own_.now_unix_ms();
  const std::int64_t steady = question();
  UnixMs now = own;
  bool two_clocks = false;
  {
    const std::lock_guard lock(mutex_);
    now = std::clamp(own - steady, earliest_, latest_) + steady;
    two_clocks = nodes_.size() < 2;
  }
  // With two clocks, the earlier may be the wrong one, and time would stand still until it catches up.
  return two_clocks && now + kBehindMax < reached_() ? std::max(now, own) : now;
}

void ClusterClock::heard(NodeId node, UnixMs said, std::int64_t question) {
  const std::int64_t now = this->question();
  const std::int64_t took = now - question;
  if (took < 0 || took > kAnswerMax) return;
  const std::lock_guard lock(mutex_);
  nodes_.insert_or_assign(node, Said{.base = said + took / 2 - now, .at = now});
  std::erase_if(nodes_, [now](const auto& entry) { return now - entry.second.at > kSaidWithin; });
  std::vector<Base> bases;
  for (const auto& [other, at] : nodes_) bases.push_back(at.base);
  std::ranges::sort(bases);
  // The median of these and any other number is that number, held between these two.
  const std::size_t middle = bases.size() / 2;
  earliest_ = middle > 0 ? bases[middle - 1] - kSecond : std::numeric_limits<Base>::min();
  latest_ = bases[middle] + kSecond;
}

std::size_t ClusterClock::heard_of() const {
  const std::lock_guard lock(mutex_);
  return nodes_.size();
}

void ClusterClock::applies_resets(NodeId node) {
  const std::lock_guard lock(mutex_);
  if (const auto found = nodes_.find(node); found != nodes_.end()) found->second.applies_resets = true;
}

bool ClusterClock::agree_on_reset(const std::set<NodeId>& others) const {
  const UnixMs reached = reached_();
  const std::int64_t steady = question();
  std::size_t behind = is_too_far_ahead(reached, own_.now_unix_ms()) ? 1 : 0;
  const std::lock_guard lock(mutex_);
  for (const NodeId node : others) {
    const auto found = nodes_.find(node);
    if (found == nodes_.end() || !found->second.applies_resets) return false;
    if (steady - found->second.at > kReleaseKnownFor) return false;
    if (is_too_far_ahead(reached, found->second.base + steady)) ++behind;
  }
  return 2 * behind > others.size() + 1;
}

}  // namespace firn::metadata
