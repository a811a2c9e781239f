#include "disk/call_queue.h"

#include <utility>

#include "firn/base/spare_threads.h"

namespace firn::volume {

void CallQueue::post(std::function<void()> call, unsigned threads_max) {
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(call));
    if (requested_ >= threads_max) return;
    ++requested_;
  }
  run_on_spare_thread([self = shared_from_this()] { self->serve(); });
}

bool CallQueue::waits_for_thread() {
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty() || running_ > 0) return false;
  }
  retry_spare_thread();
  return true;
}

void CallQueue::serve() {
  std::unique_lock lock(mutex_);
  ++running_;
  while (!waiting_.empty()) {
    auto call = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    call();
    call = nullptr;
    ++returned_;
    lock.lock();
  }
  --running_;
  --requested_;
}

}  // namespace firn::volume
