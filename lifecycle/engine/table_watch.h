#pragma once

#include <chrono>
#include <map>
#include <string>

#include "services.h"

namespace firn::lifecycle {

/// Remembers which buckets have expiry rules that can break a table. A table may appear long after the rule.
///
/// Threads: io thread 0. Memory: a sentence for each bucket with rules.
class TableWatch {
 public:
  explicit TableWatch(Services& services) : services_(services) {}

  /// By bucket. Spends about a second on buckets whose search is due, and leaves the others to later calls.
  Task<std::map<std::string, std::string>> warnings();

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  struct Search {
    metadata::Revision rules = metadata::kAbsent;
    TimePoint due;
    std::string warning;
    bool is_protected = false;
  };

  Task<Search> refresh(const metadata::Bucket& bucket, TimePoint::duration& budget);

  Services& services_;
  std::map<BucketId, Search> searches_;
};

}  // namespace firn::lifecycle
