#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <utility>

namespace firn {

/// A map that evicts its least recently used entries. A pointer to a value is valid until that entry is removed.
///
/// Threads: one at a time; a shared cache is a member with FIRN_GUARDED_BY (mutex.h).
/// Memory: the entries' costs, in a unit that the caller chooses, add up to at most `cost_max`. Keys are stored twice.
template <class Key, class Value>
class LruCache {
 public:
  struct Entry {
    Key key;
    Value value;
    std::size_t cost;
  };
  using Entries = std::list<Entry>;

  explicit LruCache(std::size_t cost_max) : cost_max_(cost_max) {}
  LruCache(const LruCache&) = delete;
  LruCache& operator=(const LruCache&) = delete;

  /// Makes the entry the most recently used. Null if there is none.
  Value* find(const Key& key) {
    const auto found = index_.find(key);
    if (found == index_.end()) return nullptr;
    newest_first_.splice(newest_first_.begin(), newest_first_, found->second);
    return &found->second->value;
  }

  /// Like `find`, but does not count as a use.
  const Value* peek(const Key& key) const {
    const auto found = index_.find(key);
    return found == index_.end() ? nullptr : &found->second->value;
  }

  /// Replaces the key's entry. A value that alone exceeds `cost_max` is not stored, and evicts no other key.
  /// Returns the removed entries, so that the caller can free them after releasing its lock.
  Entries put(const Key& key, Value value, std::size_t cost = 1) {
    Entries removed;
    move_out(key, removed);
    if (cost > cost_max_) return removed;
    while (cost > cost_max_ - cost_) move_out(newest_first_.back().key, removed);
    newest_first_.push_front({key, std::move(value), cost});
    index_.emplace(key, newest_first_.begin());
    cost_ += cost;
    return removed;
  }

  /// Evicts entries until the rest fits.
  void resize(std::size_t cost_max) {
    cost_max_ = cost_max;
    Entries removed;
    while (cost_ > cost_max_) move_out(newest_first_.back().key, removed);
  }

  void erase(const Key& key) {
    Entries removed;
    move_out(key, removed);
  }

 private:
  void move_out(const Key& key, Entries& removed) {
    const auto found = index_.find(key);
    if (found == index_.end()) return;
    cost_ -= found->second->cost;
    removed.splice(removed.end(), newest_first_, found->second);
    index_.erase(found);
  }

  std::size_t cost_max_;
  std::size_t cost_ = 0;
  Entries newest_first_;
  std::map<Key, typename Entries::iterator> index_;
};

}  // namespace firn
