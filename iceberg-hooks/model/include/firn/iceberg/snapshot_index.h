#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "firn/iceberg/table_metadata.h"

/// Lookups among a table's snapshots. The results point into its metadata.
namespace firn::iceberg {

/// A key in the summary of a compaction: the highest sequence number of the equality deletes that it has replaced by
/// position deletes.
inline constexpr std::string_view kConvertedSequenceKey = "firn.converted-sequence-number";

using SnapshotsById = std::unordered_map<std::int64_t, const boost::json::object*>;
SnapshotsById snapshots_by_id(const TableMetadata& table);

/// The snapshot `id` and its ancestors, newest first, as far as the table has them.
std::vector<const boost::json::object*> ancestors_of(const TableMetadata& table, std::optional<std::int64_t> id);

/// Whether Firn's row retention committed the snapshot. Unlike a compaction, it removes rows and has its real time.
bool is_own_retention(const boost::json::object& snapshot);

/// The times of the last two commits to main, newest first, without Firn's compactions and row retention.
std::vector<UnixMs> last_writes(const TableMetadata& table);

SnapshotFiles files_of_snapshot(const boost::json::object& snapshot);

}  // namespace firn::iceberg
