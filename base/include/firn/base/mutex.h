#pragma once

#include <mutex>

#ifdef __clang__
#define FIRN_THREAD_ANNOTATION(annotation) __attribute__((annotation))
#else
#define FIRN_THREAD_ANNOTATION(annotation)
#endif

/// After a member's name: clang's -Wthread-safety rejects any use of the member while `mutex` is not held.
#define FIRN_GUARDED_BY(mutex) FIRN_THREAD_ANNOTATION(guarded_by(mutex))

namespace firn {

/// A std::mutex that FIRN_GUARDED_BY can name; libstdc++'s own has no annotations. Lock it with MutexLock.
class FIRN_THREAD_ANNOTATION(capability("mutex")) Mutex {
  friend class MutexLock;
  std::mutex mutex_;
};

/// Holds a Mutex until the end of the scope, which must not contain a `co_await`.
class FIRN_THREAD_ANNOTATION(scoped_lockable) MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) FIRN_THREAD_ANNOTATION(acquire_capability(mutex)) : lock_(mutex.mutex_) {}
  ~MutexLock() FIRN_THREAD_ANNOTATION(release_capability()) {}

 private:
  const std::lock_guard<std::mutex> lock_;
};

}  // namespace firn
