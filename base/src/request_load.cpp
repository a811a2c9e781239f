#include "firn/base/request_load.h"

#include <algorithm>
#include "firn/base/rate_limiter.h"

namespace firn {
namespace {

constexpr std::chrono::milliseconds kLoadWindow{500};
constexpr std::chrono::seconds kBusyPeerLifetime{3};
/// A step that took longer has probably waited for a timeout. The requests may also have ended by then.
constexpr std::chrono::seconds kYieldMax{5};

}  // namespace

RequestLoad::Wait::~Wait() { request_load().add_wait(Clock::now() - begun_); }

void RequestLoad::note_busy_peer(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  peer_busy_until_ = now + kBusyPeerLifetime;
}

bool RequestLoad::is_node_busy(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  if (now - judged_ < kLoadWindow) return is_busy_;
  is_busy_ = 2 * Clock::duration(waited_.exchange(0, std::memory_order_relaxed)) >= now - judged_;
  judged_ = now;
  return is_busy_;
}

bool RequestLoad::is_cluster_busy(Clock::time_point now) {
  if (is_node_busy(now)) return true;
  const std::lock_guard lock(mutex_);
  return now < peer_busy_until_;
}

RequestLoad& request_load() {
  static RequestLoad load;
  return load;
}

RequestLoad::Clock::duration background_pause(std::uint64_t bytes, std::uint64_t bytes_per_second,
                                              RequestLoad::Clock::duration took, RequestLoad* load) {
  using Duration = RequestLoad::Clock::duration;
  const bool yields = load != nullptr && load->is_cluster_busy(RequestLoad::Clock::now());
  return std::max(RateLimiter::cost(bytes, bytes_per_second) - took,
                  yields ? std::min<Duration>(2 * took, kYieldMax) : Duration::zero());
}

}  // namespace firn
