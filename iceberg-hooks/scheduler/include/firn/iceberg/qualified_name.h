#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

namespace firn::iceberg {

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
/// Whether a table or namespace is the target, or lies in it.
bool is_within(const metadata::TableName& name, const metadata::TableName& target);

}  // namespace firn::iceberg
