#include "packing/pack_rests.h"

#include <algorithm>

namespace firn::server {
namespace {

/// A bucket rests for one packing age per this many versions.
constexpr std::uint64_t kVersionsPerAge = 100'000;
/// A scan is worth its cost if it packs one in this many versions.
constexpr std::uint64_t kVersionsPerPackedMax = 100;
/// A page of 1,000 says only whether it has versions that are too young to pack. With this guess, a bucket does not
/// rest if a tenth of its pages have some.
constexpr std::uint64_t kYoungVersionsPerPage = 100;
/// About 25 KB. Further buckets do not rest.
constexpr std::size_t kRestsMax = 1000;

/// A rest that is too long began under another age, or under a wrong clock.
bool is_over(const PackRests::Rest& rest, const PackCandidate& at) {
  return rest.until_ms <= at.now_ms || rest.until_ms - at.now_ms > kRescanAges * at.age.count();
}

}  // namespace

void PackScan::add(const metadata::PackSlicePage& page) {
  if (!page.deferred) return;
  has_deferred = true;
  versions += kYoungVersionsPerPage;
  // While the change log holds too many bytes, the query returns such a page in place of the rest of the bucket.
  if (page.slices.empty() && !page.next) is_complete = false;
}

bool is_resting(const PackRests& all, const PackCandidate& bucket) {
  const auto rest = std::ranges::find(all.rests, bucket.bucket, &PackRests::Rest::bucket);
  if (rest == all.rests.end() || is_over(*rest, bucket)) return false;
  return std::max(rest->versions, bucket.versions) - std::min(rest->versions, bucket.versions) < rest->versions / 10;
}

void note_pack_scan(PackRests& all, const PackCandidate& bucket, const PackScan& scan) {
  std::erase_if(all.rests, [&](const auto& rest) { return rest.bucket == bucket.bucket || is_over(rest, bucket); });
  const auto ages = static_cast<UnixMs>(std::min<std::uint64_t>(bucket.versions / kVersionsPerAge, kRescanAges));
  const bool found_little = scan.is_complete && scan.versions < bucket.versions / kVersionsPerPackedMax;
  if (ages == 0 || !found_little || all.rests.size() >= kRestsMax) return;
  all.rests.push_back({bucket.bucket, bucket.now_ms + ages * bucket.age.count(), bucket.versions});
}

}  // namespace firn::server
