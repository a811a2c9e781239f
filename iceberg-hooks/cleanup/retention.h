#pragma once

#include <cstdint>
#include <map>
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
  /// The tags to create, so that these snapshots stay once later ones are gone.
  std::map<std::string, std::int64_t> restore_points;
  /// Set if snapshots expire by count: when the last of those stopped being current.
  std::optional<UnixMs> current_until;
  /// The most snapshots beyond the count that one writer or branch keeps, and its name.
  std::size_t held = 0;
  std::string holder;

  bool adds_long_term_points = false;  ///< Those do not wait for a snapshot to expire.

  bool empty() const { return refs.empty() && snapshots.empty() && !adds_long_term_points; }
};

/// Applies the snapshot retention policy of the Iceberg specification. Errc::unprocessable for an invalid property.
Result<ExpiryPlan> plan_expiry(const TableMetadata& table, const ExpiryOptions& options, UnixMs now);

/// The part of that plan that is beyond the count by its slack, or beyond its age by a tenth of the table's shortest
/// age limit. An expiry reads all retained snapshots, so an automatic one with a count or a long history waits for
/// this. Its cost then follows the number of commits.
Result<ExpiryPlan> plan_overdue(const TableMetadata& table, const ExpiryOptions& options, UnixMs now);

/// The invariants of a plan: main stays, and so does the snapshot of each remaining or new ref. Errc::internal.
Result<> check_refs_kept(const TableMetadata& table, const ExpiryPlan& plan);

}  // namespace firn::iceberg::cleanup
