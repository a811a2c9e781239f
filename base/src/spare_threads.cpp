#include "firn/base/spare_threads.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>

#include "firn/base/log.h"
#include "firn/base/steady_condition.h"

namespace firn {
namespace {

/// The most idle threads that are kept.
constexpr std::size_t kIdleMax = 16;
/// Further threads end after this long without a call, so that a steady load does not start one for every call.
constexpr std::chrono::seconds kSurplusIdleTime{2};

thread_local bool is_spare = false;

struct Pool {
  std::mutex mutex;
  SteadyCondition wake;
  std::deque<std::function<void()>> calls;
  std::size_t idle = 0;
  std::size_t busy = 0;
};

Pool* current = nullptr;
void begin_anew() { current = new Pool; }

/// Never destroyed: its threads may outlast whatever is static. A process that was forked off has none of them.
Pool& pool() {
  static std::once_flag begun;
  std::call_once(begun, [] {
    begin_anew();
    pthread_atfork(nullptr, nullptr, begin_anew);
  });
  return *current;
}

void serve() {
  is_spare = true;
  pthread_setname_np(pthread_self(), "firn-spare");
  Pool& all = pool();
  std::unique_lock lock(all.mutex);
  while (true) {
    if (all.calls.empty()) {
      const auto has_call = [&all] { return !all.calls.empty(); };
      if (++all.idle > kIdleMax) {
        all.wake.wait_at_most(lock, kSurplusIdleTime, has_call);
      } else {
        all.wake.wait(lock, has_call);
      }
      --all.idle;
      if (!has_call()) return;
    }
    auto call = std::move(all.calls.front());
    all.calls.pop_front();
    ++all.busy;
    lock.unlock();
    call();
    call = nullptr;
    lock.lock();
    --all.busy;
  }
}

/// On failure the call stays queued for the next thread that becomes free.
void start_thread() {
  constexpr std::chrono::minutes kWarningInterval{1};
  static std::atomic<std::chrono::steady_clock::time_point> next_warning;
  try {
    std::thread(serve).detach();
  } catch (const std::system_error& failure) {
    const auto now = std::chrono::steady_clock::now();
    auto due = next_warning.load();
    if (now < due || !next_warning.compare_exchange_strong(due, now + kWarningInterval)) return;
    log::warn("cannot start a thread ({}): disk I/O waits for a free one; raise the task limit (pids.max, ulimit -u)",
              failure.what());
  }
}

/// Skips static destructors, which would wait for hung threads and destroy objects that running threads use.
void end_amid_calls(int status, void*) {
  {
    const std::lock_guard lock(pool().mutex);
    if (pool().busy == 0) return;
  }
  std::fflush(nullptr);
  _exit(status);
}

}  // namespace

void run_on_spare_thread(std::function<void()> call) {
  Pool& all = pool();
  std::unique_lock lock(all.mutex);
  all.calls.push_back(std::move(call));
  const bool has_thread = all.calls.size() <= all.idle;
  lock.unlock();  // Before notifying: the woken thread needs the lock.
  if (has_thread) {
    all.wake.notify_one();
    return;
  }
  start_thread();
}

void retry_spare_thread() {
  Pool& all = pool();
  {
    const std::lock_guard lock(all.mutex);
    if (all.calls.size() <= all.idle) return;
  }
  start_thread();
}

bool on_spare_thread() { return is_spare; }

void give_up_on_call() {
  static const int registered = on_exit(end_amid_calls, nullptr);
  (void)registered;
}

std::vector<bool> call_drives(std::vector<std::function<void()>> calls, std::chrono::milliseconds patience,
                              const Stall& stall) {
  struct Waiting {
    std::mutex mutex;
    SteadyCondition changed;
    std::vector<bool> returned;
    std::size_t left = 0;
    std::atomic<std::size_t> begun{0};
  };
  const auto waiting = std::make_shared<Waiting>();
  waiting->returned.resize(calls.size());
  waiting->left = calls.size();
  for (std::size_t i = 0; i < calls.size(); ++i) {
    run_on_spare_thread([waiting, i, call = std::move(calls[i])]() mutable {
      ++waiting->begun;
      call();
      call = nullptr;  // Destroy the captures before the caller resumes.
      std::unique_lock lock(waiting->mutex);
      waiting->returned[i] = true;
      const bool last = --waiting->left == 0;
      lock.unlock();
      if (last) waiting->changed.notify_one();
    });
  }
  const auto all_returned = [&waiting] { return waiting->left == 0; };
  std::unique_lock lock(waiting->mutex);
  constexpr std::chrono::seconds kStep{1};
  const auto stall_is_over = [&] { return all_returned() || stall.is_over(waiting->returned); };
  for (auto waited = kStep * 0; waited < stall.patience && !stall_is_over(); waited += kStep) {
    waiting->changed.wait_at_most(lock, kStep, stall_is_over);
  }
  for (unsigned step = 0; step < kPatienceSteps && !all_returned(); ++step) {
    waiting->changed.wait_at_most(lock, patience / kPatienceSteps, all_returned);
    if (waiting->begun == calls.size()) continue;
    // Time spent waiting for a thread does not count against a drive.
    step = 0;
    retry_spare_thread();
  }
  if (!all_returned()) give_up_on_call();
  return waiting->returned;
}

}  // namespace firn
