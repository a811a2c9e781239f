#pragma once

#include "firn/metadata/catalog.h"
#include "firn/metadata/changes.h"

namespace firn::metadata {

/// The `catalog_changed` that describes a table's row to the change log and to other sites.
Change table_change(const Table& table);

}  // namespace firn::metadata
