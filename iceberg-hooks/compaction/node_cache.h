#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>

namespace firn::iceberg::compaction {

/// Immutable values that outlive a job, in least-recently-used order. Losing one only costs time.
///
/// Threads: callable from any. Memory: at most `bytes_max`, as the values' `memory_bytes` count it.
template <class T>
class NodeCache {
 public:
  explicit NodeCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  std::shared_ptr<const T> find(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    const auto found = places_.find(key);
    if (found == places_.end()) return nullptr;
    newest_first_.splice(newest_first_.begin(), newest_first_, found->second);
    return found->second->value;
  }

  void put(const std::string& key, std::shared_ptr<const T> value) {
    const std::size_t bytes = value->memory_bytes() + 2 * key.size();
    const std::scoped_lock lock(mutex_);
    remove(key);
    if (bytes > bytes_max_) return;
    newest_first_.push_front({key, std::move(value), bytes});
    places_[key] = newest_first_.begin();
    for (bytes_ += bytes; bytes_ > bytes_max_;) remove(newest_first_.back().key);
  }

  void erase(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    remove(key);
  }

 private:
  struct Entry {
    std::string key;
    std::shared_ptr<const T> value;
    std::size_t bytes;
  };

  void remove(const std::string& key) {
    const auto found = places_.find(key);
    if (found == places_.end()) return;
    const auto entry = found->second;
    bytes_ -= entry->bytes;
    places_.erase(found);
    newest_first_.erase(entry);
  }

  const std::size_t bytes_max_;
  std::mutex mutex_;
  std::list<Entry> newest_first_;                                                // GUARDED_BY(mutex_)
  std::unordered_map<std::string, typename std::list<Entry>::iterator> places_;  // GUARDED_BY(mutex_)
  std::size_t bytes_ = 0;                                                        // GUARDED_BY(mutex_)
};

}  // namespace firn::iceberg::compaction
