#pragma once

#include "apply/context.h"
#include "firn/metadata/catalog.h"

/// Writes the catalog's changes to the change log.
namespace firn::metadata {

/// `row` is null if the namespace was dropped.
Result<> record_namespace(Context& context, BucketId bucket, const NamespaceName& levels, const Namespace* row);

/// `table` is the row after a commit, rename, drop or change of its settings.
Result<> record_table(Context& context, const Table& table);

}  // namespace firn::metadata
