#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/namespaces.h"

/// Where a table's files go.
namespace firn::iceberg {

/// The key prefix of a directory in the warehouse: empty, or ending in '/'.
/// Errc::invalid_argument if `location` is outside the warehouse or has a segment that clients would rewrite.
Result<std::string> key_prefix(std::string_view warehouse, std::string_view location);

/// The parent of a namespace's tables, unless its property `location` names another.
std::string default_namespace_location(std::string_view warehouse, const metadata::NamespaceName& levels);

/// The default location of a table, up to its UUID. `inherited` are the properties of its namespace.
std::string default_location_stem(std::string_view warehouse, const metadata::TableName& name,
                                  const Properties& inherited);

struct MetadataFile {
  std::string location;
  std::string key;
  bool is_compressed = false;
};

/// A new, unique name for the metadata file that follows `previous`, which is empty for the first.
Result<MetadataFile> next_metadata_file(std::string_view warehouse, const Document& document,
                                        std::string_view previous);

}  // namespace firn::iceberg
