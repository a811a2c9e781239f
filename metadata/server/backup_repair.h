#pragma once

#include "server/object_census.h"
#include "store/rocks_store.h"

namespace firn::metadata {

/// Makes the rows that were just loaded from a backup safe to use, and logs an error if any were missing.
///
/// Release 0.1.0 could write a backup that lacks rows of any column family. It may be the only backup, so it is
/// restored with what it has: usage counters are set to the objects that are there, and the references from objects and
/// parts to their extents are rebuilt. Without its reference, the orphan sweep would delete an object's shards.
Result<> repair_loaded_backup(RocksStore& rocks, const ObjectCensus& census);

}  // namespace firn::metadata
