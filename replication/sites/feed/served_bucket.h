#pragma once

#include <optional>

#include "firn/replication/calls.h"
#include "firn/replication/feed.h"

/// The checks before another site reads a bucket. feed.h lists their errors.
namespace firn::replication {

/// A writer, or a replica that is not syncing, which the caller may read.
Task<metadata::BoundBucket> open_bucket(const Services& services, const Caller& caller, const BucketRef& bucket);

/// Whether the caller's consumer has kept all changes and bytes after this sequence number.
Task<bool> keeps_changes_after(const Services& services, const Caller& caller, BucketId bucket, std::uint64_t sequence);

/// Clears the members that belong to this site.
inline void strip_location(metadata::Object& record) {
  record.order = {};
  record.changed = 0;
  record.slices.clear();
  record.tiered.reset();
}

}  // namespace firn::replication
