#include "firn/iceberg/reachable_set.h"

#include <algorithm>

#include "firn/base/invariant.h"
#include "firn/hash/checksum.h"

namespace firn::iceberg {

void ReachableSet::add(std::string_view key) {
  const std::uint64_t hash = xxh3(as_bytes(key), seed_);
  if (hash < first_ || hash > last_) return;
  hashes_.push_back(hash);
  if (hashes_.size() < capacity_) return;
  sort();
  const std::size_t kept = std::max<std::size_t>(1, capacity_ - capacity_ / 4 - 1);
  if (hashes_.size() <= kept) return;
  hashes_.resize(kept);
  sorted_ = kept;
  last_ = hashes_.back();
}

void ReachableSet::sort() {
  const auto unsorted = hashes_.begin() + static_cast<std::ptrdiff_t>(sorted_);
  std::sort(unsorted, hashes_.end());
  std::inplace_merge(hashes_.begin(), unsorted, hashes_.end());
  hashes_.erase(std::unique(hashes_.begin(), hashes_.end()), hashes_.end());
  sorted_ = hashes_.size();
}

bool ReachableSet::excludes(std::string_view key) const {
  if (!FIRN_INVARIANT(sorted_ == hashes_.size())) return false;
  const std::uint64_t hash = xxh3(as_bytes(key), seed_);
  return hash >= first_ && hash <= last_ && !std::ranges::binary_search(hashes_, hash);
}

bool ReachableSet::covers(std::string_view key) const {
  const std::uint64_t hash = xxh3(as_bytes(key), seed_);
  return hash >= first_ && hash <= last_;
}

std::optional<ReachableSet> ReachableSet::next() const {
  if (last_ == kHashMax) return std::nullopt;
  ReachableSet above(capacity_, seed_);
  above.first_ = last_ + 1;
  return above;
}

}  // namespace firn::iceberg
