#pragma once

#include <vector>

#include "control/site_view.h"

namespace firn::replication {

/// Gives each of `buckets`, which belong to `group`, one consumer for each peer that takes it. Advances the consumers
/// of the peers in `views`. Proposes nothing for a consumer that is up to date.
Task<> keep_consumers(const Services& services, const Membership& membership, const Views& views,
                      metadata::GroupId group, const std::vector<metadata::BoundBucket>& buckets);

}  // namespace firn::replication
