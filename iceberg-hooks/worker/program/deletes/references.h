#pragma once

#include <arrow/result.h>

#include "firn/iceberg/worker_tasks.h"
#include "host.h"

namespace firn::iceberg::worker {

arrow::Result<References> list_references(const ReferencesTask& task, Host& host);

}  // namespace firn::iceberg::worker
