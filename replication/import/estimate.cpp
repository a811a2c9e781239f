#include "firn/import/estimate.h"

#include <algorithm>

namespace firn::importing {

BucketCost BucketTiming::cost(std::uint64_t versions, bool object_lock) const {
  const Elapsed each = refreshes_ > 0 ? Elapsed(refresh_ticks_ / refreshes_) : request * (object_lock ? 2 : 1);
  // The copy lists the bucket once more, which takes at most as long as the comparison.
  return {.listings = settings + 2 * comparison,
          .refresh = each * static_cast<Elapsed::rep>(versions),
          .refresh_measured = refreshes_ > 0 || versions == 0};
}

FinalRunEstimate estimate_final_run(Elapsed planning, std::span<const BucketCost> buckets, Concurrency concurrency) {
  FinalRunEstimate estimate;
  Elapsed longest{}, listings{}, refresh{};
  for (const BucketCost& bucket : buckets) {
    longest = std::max(longest, bucket.listings);
    listings += bucket.listings;
    refresh += bucket.refresh / concurrency.keys;
    estimate.refresh_measured = estimate.refresh_measured && bucket.refresh_measured;
  }
  estimate.plain = planning + std::max(longest, listings / concurrency.buckets);
  estimate.with_refresh = estimate.plain + refresh;
  return estimate;
}

}  // namespace firn::importing
