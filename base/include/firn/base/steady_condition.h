#pragma once

#include <pthread.h>

#include <chrono>
#include <mutex>

namespace firn {

/// A condition variable whose timeouts do not move when the wall clock is set.
///
/// In a build for glibc before 2.30, such as a release, std::condition_variable waits by the wall clock. If that is set
/// back by an hour, a wait of a second then lasts an hour.
class SteadyCondition {
 public:
  using Lock = std::unique_lock<std::mutex>;
  using Clock = std::chrono::steady_clock;

  SteadyCondition();
  ~SteadyCondition();
  SteadyCondition(const SteadyCondition&) = delete;
  SteadyCondition& operator=(const SteadyCondition&) = delete;

  void notify_one();
  void notify_all();

  void wait(Lock& lock, auto is_ready) {
    while (!is_ready()) sleep(lock);
  }
  /// Returns the last result of `is_ready`.
  bool wait_before(Lock& lock, Clock::time_point deadline, auto is_ready) {
    while (!is_ready()) {
      if (!sleep_before(lock, deadline)) return is_ready();
    }
    return true;
  }
  bool wait_at_most(Lock& lock, Clock::duration timeout, auto is_ready) {
    return wait_before(lock, Clock::now() + timeout, is_ready);
  }

 private:
  void sleep(Lock& lock);
  /// False once the deadline has passed.
  bool sleep_before(Lock& lock, Clock::time_point deadline);

  pthread_cond_t condition_;
};

}  // namespace firn
