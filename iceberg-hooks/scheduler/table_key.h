#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/iceberg/qualified_name.h"
#include "firn/metadata/catalog.h"

namespace firn::iceberg {

/// Identifies a table in the scheduler's entries: a built-in one by its id, a remote one by its name.
struct TableKey {
  BucketId bucket;
  metadata::TableId id;
  std::string catalog_id;  ///< Empty for the built-in catalog.
  metadata::TableName name;

  bool is_remote() const { return !catalog_id.empty(); }
  /// The scope of the table's entries. A job's fence must be in the group of the table's row.
  BucketId scope() const { return metadata::group_scope(metadata::group_of(bucket)); }
  std::string text() const;
  static std::optional<TableKey> parse(std::string_view text);
};

/// The start of the keys of all tables of a remote catalog.
std::string catalog_key(std::string_view catalog_id);

}  // namespace firn::iceberg
