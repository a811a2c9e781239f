#pragma once

#include "context.h"
#include "run_control.h"
#include "table_run.h"

namespace firn::iceberg {

/// Compacts the share of `table` that this node has claimed. Then stores the receipt and releases the claim in one
/// fenced command. After a failure it stores no receipt, and the table's job repeats the share.
Task<> run_share(SchedulerContext& context, RunControl& control, const Assignment& assignment, const TableKey& table);

}  // namespace firn::iceberg
