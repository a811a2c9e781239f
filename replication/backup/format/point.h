#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/bucket_backup/listed_point.h"
#include "firn/metadata/catalog.h"
#include "format/archive.h"

namespace firn::bucket_backup {

inline constexpr std::string_view kPointPrefix = ".firn-backup/points/";

struct PointTable {
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;
  std::string metadata_location;
  std::optional<std::string> key_prefix;  ///< Its location in the bucket.
  bool guard_off = false;
  std::string policy;  ///< As it is stored.
};

struct PointNamespace {
  metadata::NamespaceName levels;
  metadata::NameValues properties;
};

/// A bucket at one position of its change log: docs/internals/formats/bucket-backups.md.
struct Point {
  std::string bucket;
  UnixMs time_ms = 0;
  std::uint64_t position = 0;
  std::uint32_t keep_days = 0;
  ObjectRef index;
  std::vector<metadata::InitialEntry> settings;
  std::vector<PointNamespace> namespaces;
  std::vector<PointTable> tables;
};

/// "NAMESPACE.TABLE".
std::string name_of(const PointTable& table);
/// Keys sort by time.
std::string point_key(UnixMs time);
/// Errc::entity_too_large.
Result<std::string> encode_point(const Point& point);
/// kDamagedAtTarget, unsupported_version.
Result<Point> decode_point(std::string_view text);

/// Oldest first. Whoever has the target's key can write further points and versions. So only the first version of a
/// key counts, and a point is left out if it was stored after a later one, or before its own time.
std::vector<ListedPoint> genuine_points(const std::vector<importing::ListedKey>& keys);
Task<std::vector<ListedPoint>> list_points(Archive& archive);
Task<Point> read_point(Archive& archive, ListedPoint listed);
/// The newest point at or before `time`. Errors have a message for the administrator.
Task<Point> choose_point(Archive& archive, std::optional<UnixMs> time);

}  // namespace firn::bucket_backup
