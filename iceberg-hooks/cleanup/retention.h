#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/iceberg/cleanup.h"

namespace firn::iceberg::cleanup {

using SnapshotIds = std::set<std::int64_t>;

struct ExpiryPlan {
  std::vector<std::string> refs;
  SnapshotIds snapshots;
  /// Snapshots that stay only because a writer needs them to find its position.
  std::uint64_t kept_for_writers = 0;
  /// When the next snapshot or ref passes its age limit.
  std::optional<UnixMs> next_change;

  bool empty() const { return refs.empty() && snapshots.empty(); }
};

/// Applies the snapshot retention policy of the Iceberg specification. Errc::unprocessable for an invalid property.
Result<ExpiryPlan> plan_expiry(const TableMetadata& table, const ExpiryOptions& options, UnixMs now);

}  // namespace firn::iceberg::cleanup
