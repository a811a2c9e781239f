#pragma once

#include <cstddef>
#include <vector>

#include "control/site_view.h"
#include "firn/metadata/recovered_buckets.h"
#include "firn/replication/followers.h"

namespace firn::replication {

/// Fences the buckets for which a site knows a higher term.
Task<> fence_buckets(const Services& services, const std::vector<metadata::BoundBucket>& buckets, const Views& views);

/// The state that a node keeps between its passes.
struct PassState {
  Followers& followers;
  metadata::RecoveredBuckets& recovered;
};

/// One pass over the buckets of a metadata group: it binds, fences and deletes them, starts followers, and keeps the
/// peers' consumers. It calls no other site. Returns the number of buckets.
Task<std::size_t> reconcile_group(const Services& services, const Membership& membership, const Views& views,
                                  metadata::GroupId group, PassState state);

/// Gives kUncheckedProblem to the replicas from before a recovery, so that no site takes them for being in sync.
Task<> mark_unchecked(const Services& services, const std::vector<metadata::BoundBucket>& buckets,
                      metadata::RecoveredBuckets& recovered);

}  // namespace firn::replication
