#pragma once

#include "context.h"
#include "firn/jobs/job.h"

namespace firn::iceberg {

/// The leader's periodic pass over all tables. It queues tables that were never checked, removes the entries of tables
/// and catalogs that are gone and old results, and empties the trash of dropped tables. If all is in order, it writes
/// nothing.
Task<jobs::Outcome> sweep_tables(SchedulerContext& context, jobs::Run& run);

}  // namespace firn::iceberg
