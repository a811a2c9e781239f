#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

namespace firn::iceberg {

/// The keys that a table reaches, as 64-bit hashes. It errs only towards "reachable".
///
/// It covers one range of hashes and narrows that range whenever it is full. A table with more files than fit takes
/// several passes, each with the `next` set.
///
/// Threads: one at a time. Memory: 8 bytes for each of at most `capacity` keys.
class ReachableSet {
 public:
  /// With a fresh seed, a key that one release kept by a collision is released by the next.
  ReachableSet(std::size_t capacity, std::uint64_t seed) : capacity_(capacity), seed_(seed) {}

  void add(std::string_view key);
  /// Required between `add` and `excludes`.
  void sort();
  /// True only if the key is in this set's range and was not added.
  bool excludes(std::string_view key) const;
  /// Whether the key is in this set's range.
  bool covers(std::string_view key) const;
  /// An empty set for the hashes above this one's range; nothing after the last range.
  std::optional<ReachableSet> next() const;

 private:
  static constexpr std::uint64_t kHashMax = std::numeric_limits<std::uint64_t>::max();

  std::size_t capacity_;
  std::uint64_t seed_;
  std::uint64_t first_ = 0, last_ = kHashMax;
  std::vector<std::uint64_t> hashes_;
  std::size_t sorted_ = 0;  // The length of the sorted prefix.
};

}  // namespace firn::iceberg
