#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "firn/metadata/tiers.h"

namespace firn::tiers {

/// Where reads of this node found a tier object missing or damaged. It keeps one place in each of a few objects.
///
/// Threads: any.
class DamageLog {
 public:
  void add(const std::string& tier, const metadata::TierSlice& slice) {
    const std::lock_guard lock(mutex_);
    auto& slices = slices_[tier];
    if (slices.size() < kObjectsMax) slices.emplace(slice.object, slice);
  }

  void remove(const std::string& tier, const Uuid& object) {
    const std::lock_guard lock(mutex_);
    slices_[tier].erase(object);
  }

  std::vector<metadata::TierSlice> list(const std::string& tier) {
    const std::lock_guard lock(mutex_);
    std::vector<metadata::TierSlice> all;
    for (const auto& [object, slice] : slices_[tier]) all.push_back(slice);
    return all;
  }

 private:
  static constexpr std::size_t kObjectsMax = 1000;
  std::mutex mutex_;
  std::map<std::string, std::map<Uuid, metadata::TierSlice>> slices_;
};

}  // namespace firn::tiers
