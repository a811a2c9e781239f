#pragma once

#include <string>

#include "reader/run_context.h"

namespace firn::bucket_backup {

/// Equal for two requests that read the same part of the same target.
std::string selection_of(const Request& request);

/// Restores the whole point, one table or a prefix, and creates the bucket if it is missing. It deletes nothing.
Task<> restore_point(const RunContext& context, iceberg::Catalog& catalog);

}  // namespace firn::bucket_backup
