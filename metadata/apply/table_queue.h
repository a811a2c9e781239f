#pragma once

#include "apply/context.h"
#include "firn/metadata/catalog.h"

namespace firn::metadata {

/// Queues a table for maintenance. Costs one lookup if it is queued already. Ignores views.
Result<> queue_table(Context& context, const Table& table);

}  // namespace firn::metadata
