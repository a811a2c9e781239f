#include "server/object_census.h"

#include "firn/base/try.h"
#include "rows/bytes.h"
#include "rows/keys.h"
#include "rows/rows.h"
#include "versions/version_rows.h"

namespace firn::metadata {

Result<> ObjectCensus::add(Family family, std::string_view key, std::string_view value) {
  if (family == Family::current) {
    TRY(count_record(value, buckets_[BucketId{ByteReader(key).big<std::uint64_t>()}].counted));
  } else if (family == kVersionRows.family && key.starts_with(kVersionRows.letter)) {
    TRY(count_record(value, buckets_[ScopedRows::scope_of(key)].counted));
  } else if (const std::string prefix = keys::bucket_usages_prefix();
             family == Family::buckets && key.starts_with(prefix)) {
    Mismatch& bucket = buckets_[BucketId{ByteReader(key.substr(prefix.size())).big<std::uint64_t>()}];
    TRY_LET(bucket.recorded, unseal_row<BucketUsage>(family, key, value));
    bucket.counted.uploads = bucket.recorded.uploads;
  }
  return {};
}

std::vector<ObjectCensus::Mismatch> ObjectCensus::mismatches() const {
  std::vector<Mismatch> found;
  for (const auto& [id, bucket] : buckets_) {
    if (records_in(bucket.counted) == records_in(bucket.recorded)) continue;
    found.push_back({.bucket = id, .recorded = bucket.recorded, .counted = bucket.counted});
  }
  return found;
}

}  // namespace firn::metadata
