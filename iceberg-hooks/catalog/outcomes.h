#pragma once

#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/caller.h"

/// Errors and idempotency records that the catalog's operations share. Clients match on the messages' first words.
namespace firn::iceberg {

/// "Table" or "View".
std::string_view kind_name(metadata::TableKind kind);

Error missing(const metadata::NamespaceName& levels);
Error missing(metadata::TableKind kind, const metadata::TableName& name);
/// A table or view of kind `found` has the name that one of kind `wanted` was to get.
Error name_taken(metadata::TableKind wanted, metadata::TableKind found, const metadata::TableName& name);

/// `failure` with the name added, if it says that the namespace, table or view is missing.
Error naming(Error failure, const metadata::TableName& name);

/// The caller's idempotency record with `detail` appended.
metadata::Idempotency remembered(const Caller& caller, std::string_view detail = {});
/// The revision of a change, or Errc::already_exists if an earlier request had used its idempotency key.
Result<metadata::Revision> applied(Result<metadata::CatalogChange> change);

}  // namespace firn::iceberg
