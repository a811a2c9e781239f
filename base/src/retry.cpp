#include "firn/base/retry.h"

#include <span>

#include <algorithm>
#include "firn/base/assert.h"
#include "firn/base/digest.h"
#include "firn/base/sleep.h"

namespace firn {

std::chrono::milliseconds Backoff::after(std::uint64_t failures) const {
  std::chrono::milliseconds pause = first;
  for (; failures > 1 && pause.count() > 0 && pause < max; --failures) pause *= 2;
  return std::min(pause, max);
}

std::chrono::milliseconds Retry::random_pause() const {
  const std::chrono::milliseconds longest = backoff_.after(static_cast<std::uint64_t>(failures_));
  return longest - random_backoff(static_cast<int>(longest.count() / 2) + 1);
}

Task<> Retry::pause() const { return try_sleep(random_pause()); }

std::chrono::milliseconds random_backoff(int limit_ms) {
  FIRN_ASSERT(limit_ms > 0);
  unsigned random = 0;
  fill_random(std::as_writable_bytes(std::span(&random, 1)));
  return std::chrono::milliseconds(random % static_cast<unsigned>(limit_ms));
}

}  // namespace firn
