#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "firn/metadata/model.h"
#include "rows/key_values.h"

namespace firn::metadata {

/// Current versions, noncurrent versions and delete markers.
constexpr std::uint64_t records_in(const BucketUsage& usage) {
  return usage.objects + usage.noncurrent_versions + usage.delete_markers;
}

/// Counts the object rows of one metadata group and compares them with the buckets' usage counters. The two are in
/// different column families and change in one batch, so a difference means that rows are missing.
///
/// Threads: one. Memory: two sets of counters for each bucket.
class ObjectCensus {
 public:
  struct Mismatch {
    BucketId bucket;
    BucketUsage recorded;
    BucketUsage counted;
  };

  /// Takes every row of one snapshot, in any order.
  Result<> add(Family family, std::string_view key, std::string_view value);
  std::vector<Mismatch> mismatches() const;

 private:
  std::map<BucketId, Mismatch> buckets_;
};

}  // namespace firn::metadata
