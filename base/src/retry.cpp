#include "firn/base/retry.h"

#include <span>

#include "firn/base/assert.h"
#include "firn/base/digest.h"

namespace firn {

std::chrono::milliseconds random_backoff(int limit_ms) {
  FIRN_ASSERT(limit_ms > 0);
  unsigned random = 0;
  fill_random(std::as_writable_bytes(std::span(&random, 1)));
  return std::chrono::milliseconds(random % static_cast<unsigned>(limit_ms));
}

}  // namespace firn
