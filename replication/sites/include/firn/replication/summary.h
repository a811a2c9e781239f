#pragma once

#include <string_view>
#include <vector>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// The state of a site, as far as the caller takes its buckets. Sites read each other's every second.
struct Summary {
  SiteSet set;
  std::vector<metadata::BoundBucket> buckets;  ///< Writers, replicas and shadows.
  std::vector<metadata::DeletedBucket> deleted;
  UnixMs now_ms = 0;
};

struct ReadSummary {
  static constexpr std::string_view kCall = "summary";
  using Response = Summary;
  bool reserved = false;
};

/// This site's summary of all buckets.
Task<Summary> summarize(const Services& services, const Membership& membership);

struct PeerSummary {
  Member peer;
  Result<Summary> summary;
};
/// Asks all peers at once, and waits a few seconds at most.
Task<std::vector<PeerSummary>> read_summaries(const Services& services, const Membership& membership);

/// Binds the buckets that this site should replicate and that have no binding yet, and adds the peers' consumers.
Task<> enroll_buckets(const Services& services, const Membership& membership);

}  // namespace firn::replication
