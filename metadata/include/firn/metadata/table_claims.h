#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"

namespace firn::metadata {

/// The key prefix of the trash of all tables. Hadoop, Hive and Spark skip names that begin with a dot.
inline constexpr std::string_view kTrashRoot = ".firn-trash/";

/// How the tables of the built-in catalog restrict lifecycle for a key, whether or not their guard is on.
enum class TableClaim : std::uint8_t {
  none,
  /// In a table's location or in the trash, but not reachable. It may expire, but lifecycle does not move it to a tier.
  located,
  undecided,  ///< In the location of a table that is not fully pinned. Ask again later.
  pinned,     ///< A retained snapshot may reach it. The key becomes due again when its last pin is released.
};

/// Query: the claim on each key. At most 1,000 keys. Works at every feature level.
struct GetTableClaims {
  using Response = std::vector<TableClaim>;
  BucketId bucket;
  std::vector<std::string> keys;
};

/// The members of an object's record that table jobs need. Its size is bounded, unlike that of the record.
struct TableFile {
  VersionId version;
  VersionOrder order;
  std::uint64_t changed = 0;
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  std::string tier;  ///< Empty unless the version has moved to a tier.
  NameValues tags;
  Retention retention;
  bool legal_hold = false;
  /// If asked for: up to 16 other versions that refer to its first extent, such as a file that was stitched from it.
  std::vector<VersionOrder> sharers;
  Encryption encryption = {};
};

/// Query: the current version of each key, if it has one. At most 1,000 keys.
struct GetTableFiles {
  using Response = std::vector<std::optional<TableFile>>;
  BucketId bucket;
  std::vector<std::string> keys;
  bool with_sharers = false;
};

}  // namespace firn::metadata
