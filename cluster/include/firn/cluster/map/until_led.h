#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/result.h"
#include "firn/base/sleep.h"

namespace firn::server {

/// Retries a startup `step` while there is no leader or the outcome is unknown, since both are transient. `step` must
/// be idempotent. On io thread 0.
template <class T>
Task<T> until_led(std::function<Task<T>()> step, std::function<bool()> give_up) {
  constexpr std::chrono::milliseconds kPause{200};
  std::string said;
  for (;;) {
    auto done = co_await step();
    if (done || (done.error().code != Errc::durability_unavailable && done.error().code != Errc::ambiguous) ||
        give_up()) {
      co_return done;
    }
    if (std::exchange(said, done.error().detail) != done.error().detail) log::info("waiting: {}", said);
    co_await async_sleep(kPause);
  }
}

}  // namespace firn::server
