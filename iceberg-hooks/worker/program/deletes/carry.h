#pragma once

#include <arrow/result.h>

#include "firn/iceberg/worker_tasks.h"
#include "host.h"

namespace firn::iceberg::worker {

arrow::Result<Carried> carry(const CarryTask& task, Host& host);

}  // namespace firn::iceberg::worker
