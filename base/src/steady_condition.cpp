#include "firn/base/steady_condition.h"

#include <ctime>

#include "firn/base/assert.h"

namespace firn {

SteadyCondition::SteadyCondition() {
  pthread_condattr_t attributes;
  pthread_condattr_init(&attributes);
  FIRN_ASSERT(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
  FIRN_ASSERT(pthread_cond_init(&condition_, &attributes) == 0);
  pthread_condattr_destroy(&attributes);
}

SteadyCondition::~SteadyCondition() { pthread_cond_destroy(&condition_); }

void SteadyCondition::notify_one() { pthread_cond_signal(&condition_); }

void SteadyCondition::notify_all() { pthread_cond_broadcast(&condition_); }

void SteadyCondition::sleep(Lock& lock) {
  FIRN_ASSERT(lock.owns_lock());
  pthread_cond_wait(&condition_, lock.mutex()->native_handle());
}

bool SteadyCondition::sleep_before(Lock& lock, Clock::time_point deadline) {
  FIRN_ASSERT(lock.owns_lock());
  const std::chrono::nanoseconds time = deadline.time_since_epoch();  // steady_clock is CLOCK_MONOTONIC.
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const timespec until{.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()};
  pthread_cond_timedwait(&condition_, lock.mutex()->native_handle(), &until);
  return Clock::now() < deadline;
}

}  // namespace firn
