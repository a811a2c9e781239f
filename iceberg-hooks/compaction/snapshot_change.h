#pragma once

#include <boost/json/array.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "batch.h"
#include "firn/base/clock.h"
#include "view.h"

namespace firn::iceberg::compaction {

struct AddedFile {
  DataFile file;
  const LiveFile* sibling = nullptr;  ///< An input with the same partition. Its manifest has the tuple's Avro type.
  std::int64_t sequence_number = 0;   ///< For a data file. A delete file takes the snapshot's.
};

/// The difference between a view's head and the snapshot that follows it.
struct SnapshotChange {
  ChangeKind kind = ChangeKind::compaction;
  std::int64_t snapshot_id = 0;
  IdSet removed;
  std::vector<AddedFile> added;
  std::size_t manifests_created = 0, manifests_kept = 0;
  std::string manifest_list;
  std::int64_t assigned_row_ids = 0;
  std::int64_t stitched_bytes = 0;
  std::int64_t converted_sequence_number = 0;  ///< The highest of the equality deletes that it converts.
  /// An engine's compaction that began earlier looks for new position deletes only in deletes and overwrites. If it
  /// missed a conversion, it would bring rows back. Only the built-in catalog rejects such a commit itself.
  bool shows_as_delete = false;
  bool is_built_in = true;  ///< The table is in the built-in catalog.
};

/// A key in the summary: the bytes that added files share with removed ones.
inline constexpr std::string_view kStitchedSizeKey = "firn.stitched-size";

/// The sequence number and the first row id of a table's next snapshot. 0 in formats that have none.
std::int64_t next_sequence_number(const TableMetadata& table);
std::int64_t next_row_id(const TableMetadata& table);

/// The numbers in the snapshot's summary, by their names in the specification.
using Summary = std::map<std::string, std::int64_t>;
Summary summarize(const View& view, const SnapshotChange& change);
/// The summary of a snapshot that also keeps all manifests of `later`.
Summary with_additions(Summary summary, const View& later);

boost::json::array commit_requirements(const View& view);
/// `position_depth_max` is that of CompactionOptions.
boost::json::array commit_updates(const View& view, const SnapshotChange& change, const Summary& summary, UnixMs now,
                                  std::optional<std::size_t> position_depth_max);

}  // namespace firn::iceberg::compaction
