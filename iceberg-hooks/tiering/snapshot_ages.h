#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <vector>

#include "firn/iceberg/table_metadata.h"
#include "firn/iceberg/tiering.h"

/// Finds out when each snapshot stopped being the head of a branch. No I/O.
namespace firn::iceberg::tiering {

inline constexpr UnixMs kNever = std::numeric_limits<UnixMs>::max();

struct AgedSnapshot {
  SnapshotFiles files;
  UnixMs left_ms = kNever;  ///< kNever for a head.
};

/// Sorted, without repeats. Tags do not count.
std::vector<std::int64_t> branch_heads(const TableMetadata& table);

/// Updates `heads`, `checked_ms` and `departures`. A time in the metadata that is wrong by `tolerance` is good enough.
void note_heads(const TableMetadata& table, UnixMs now, std::chrono::milliseconds tolerance, TieringState& state);

/// The heads first, and then the other snapshots from the most recent head to the least recent.
std::vector<AgedSnapshot> snapshots_by_recency(const TableMetadata& table, const TieringState::Departures& departures);

}  // namespace firn::iceberg::tiering
