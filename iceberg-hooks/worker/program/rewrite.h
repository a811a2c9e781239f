#pragma once

#include <arrow/result.h>

#include "firn/iceberg/worker_tasks.h"
#include "host.h"

namespace firn::iceberg::worker {

/// The message of an error is shown to operators as the reason why the inputs were skipped.
arrow::Result<Rewritten> rewrite(const RewriteTask& task, Host& host);

}  // namespace firn::iceberg::worker
