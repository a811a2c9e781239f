#pragma once

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

/// A purge runs in the background, possibly on another node or after a restart. An entry keeps the request that asked
/// for it, for the journal and events.
namespace firn::iceberg {

/// Call it before the drop. On full drives it stores nothing and succeeds, because a purge frees space.
Task<> store_purge_cause(metadata::Client& client, const metadata::Table& table, const metadata::Cause& cause);
/// Returns the maintenance cause if none is stored.
Task<metadata::Cause> read_purge_cause(metadata::Client& client, const metadata::Table& table);
Task<> remove_purge_cause(metadata::Client& client, const metadata::Table& table);

}  // namespace firn::iceberg
