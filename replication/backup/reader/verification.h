#pragma once

#include "reader/run_context.h"

namespace firn::bucket_backup {

/// Checks that the target has the version of every object in the index, and that the index has every file of every
/// table. A deep check also reads all bytes. Findings are failures in the report.
Task<> verify_point(const RunContext& context);

}  // namespace firn::bucket_backup
