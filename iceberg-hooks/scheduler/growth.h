#pragma once

#include "context.h"
#include "firn/iceberg/table_access.h"
#include "records.h"

/// Keeps the metadata of a table within its bounds, or finds out when it will pass them. See
/// docs/internals/decisions/0084.
namespace firn::iceberg {

/// The result of a growth check, which decides when expiry runs next.
struct GrowthReview {
  GrowthState state;
  bool is_urgent = false;      ///< The snapshots or the old metadata files are so many that expiry should run now.
  bool has_old_files = false;  ///< Expiry should run at its usual pace, even without a policy.
};
/// No I/O. The cost grows with the number of snapshots.
GrowthReview review_growth(const TableVersion& version, const PolicyLevels& levels, GrowthState before, UnixMs now);

/// The catalog's Catalog::LimitHandler: has the oldest snapshots expired, and waits for that commit.
/// Errc::commit_conflict if that takes too long.
///
/// Threads: any io thread.
Task<bool> expire_at_limit(SchedulerContext& context, BucketId warehouse, metadata::TableId id);

}  // namespace firn::iceberg
