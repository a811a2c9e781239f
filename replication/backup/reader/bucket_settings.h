#pragma once

#include <vector>

#include "reader/run_context.h"

// The settings of a bucket that a restore has created. A bucket that existed keeps its own.

namespace firn::bucket_backup {

/// The entries that the bucket is created with: all that decide how objects are stored and who may read them.
Result<std::vector<metadata::InitialEntry>> initial_settings(const Point& point);
/// Sets the default encryption and the lifecycle rules, which are disabled. Notes the settings that are left out.
Task<> restore_further_settings(const RunContext& context, const importing::Destination& destination);
/// Call it last: a table must have its own policy before it inherits one that expires more.
Task<> restore_table_policies(const RunContext& context, const importing::Destination& destination);

}  // namespace firn::bucket_backup
