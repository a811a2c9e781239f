#pragma once

#include "failover/selection.h"

namespace firn::replication {

/// Lets the target of a switchover read the last byte of the versions of `written`, for a few seconds at most.
/// Errc::site_conflict if it cannot read one that this site can.
Task<> check_target_reads(const Services& services, const Membership& membership, const Member& target,
                          const BoundBuckets& written);

}  // namespace firn::replication
