#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/lru_cache.h"
#include "firn/base/mutex.h"

namespace firn::iceberg::compaction {

/// Immutable values that outlive a job, in least-recently-used order. Losing one only costs time.
///
/// Threads: callable from any. Memory: at most `bytes_max`, as the values' `memory_bytes` count it.
template <class T>
class NodeCache {
 public:
  explicit NodeCache(std::size_t bytes_max) : cache_(bytes_max) {}

  std::shared_ptr<const T> find(const std::string& key) {
    const MutexLock lock(mutex_);
    const auto* const value = cache_.find(key);
    return value != nullptr ? *value : nullptr;
  }

  void put(const std::string& key, std::shared_ptr<const T> value) {
    const std::size_t bytes = value->memory_bytes() + 2 * key.size();
    const MutexLock lock(mutex_);
    cache_.put(key, std::move(value), bytes);
  }

  void resize(std::size_t bytes_max) {
    const MutexLock lock(mutex_);
    cache_.resize(bytes_max);
  }

  void erase(const std::string& key) {
    const MutexLock lock(mutex_);
    cache_.erase(key);
  }

 private:
  Mutex mutex_;
  LruCache<std::string, std::shared_ptr<const T>> cache_ FIRN_GUARDED_BY(mutex_);
};

}  // namespace firn::iceberg::compaction
