#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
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

struct QualifiedName {
  std::string scope;  ///< A warehouse or a catalog.
  metadata::TableName name;
};

/// Splits SCOPE/NAMESPACE.TABLE. A backslash makes the next character literal. Errc::invalid_argument.
Result<QualifiedName> parse_qualified_name(std::string_view text);
/// Also accepts SCOPE, SCOPE/NAMESPACE and SCOPE/OUTER.INNER. with a final dot. These have no table's name.
Result<QualifiedName> parse_target(std::string_view text);
/// The inverse of `parse_qualified_name`.
std::string qualified_name(std::string_view scope, const metadata::TableName& name);

}  // namespace firn::iceberg
