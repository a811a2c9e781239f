#pragma once

#include <arrow/result.h>

#include <cstdint>
#include <functional>

#include "batch.h"
#include "firn/iceberg/worker_tasks.h"
#include "host.h"
#include "row_digest.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// Passes rows to a sink. Their origins refer to the task's inputs.
using RowSource = std::function<arrow::Status(const BatchSink&)>;

/// Writes the task's output and its row map. With `crowded`, other work needs much of the process's memory.
arrow::Result<Rewritten> write_mapped_output(const RewriteTask& task, const Table& table, Host& host, bool crowded,
                                             const RowSource& source);

/// Reads the stored output back. The rows get their origins from the row map, so the digest covers that too.
arrow::Result<RowDigest> digest_of_output(const RewriteTask& task, const Table& table, Host& host,
                                          const Rewritten& result);

}  // namespace firn::iceberg::worker::rewriting
