#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/snapshot_history.h"

namespace firn::iceberg {

/// The largest metadata file, after decompression. It holds about 73,000 snapshots with Flink's summaries.
inline constexpr std::size_t kMetadataBytesMax = 64 << 20;

/// The values that the catalog chooses for a new table or view.
struct Creation {
  std::string uuid;      ///< Used unless an update assigns one.
  std::string location;  ///< Used unless the request names one.
  UnixMs now = 0;
};

/// Parses a JSON object, with bounds on size, depth and memory. Errc::invalid_argument otherwise.
Result<boost::json::object> parse_json_object(std::string_view text);

/// As `parse_json_object`, for a metadata file that may be compressed with gzip.
Result<boost::json::object> parse_metadata_file(std::string_view file);

/// Serializes a document. Errc::invalid_argument if `parse_metadata_file` would reject the result for its size.
/// If `history` is given, it supplies its two members.
Result<std::string> write_metadata_file(const boost::json::object& document, const SnapshotHistory* history = nullptr);

/// Whether this is the error of `write_metadata_file` for a text above kMetadataBytesMax.
bool exceeds_metadata_limit(const Error& failure);

/// The number in "00007-<uuid>.metadata.json" or "v7.metadata.json", or 0. Each commit adds one.
std::uint32_t metadata_file_number(std::string_view path);
/// Whether the path ends in a catalog's name, such as "00007-<uuid>.metadata.json". People make copies under other
/// names, such as "v7.metadata.json".
bool is_catalog_file_name(std::string_view path);

}  // namespace firn::iceberg
