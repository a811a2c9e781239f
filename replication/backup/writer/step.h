#pragma once

#include <chrono>
#include <string>

#include "firn/bucket_backup/settings.h"
#include "firn/push/upload.h"

namespace firn::bucket_backup {

/// Sends the changes since the last step, writes a point if one is due, and continues a comparison. An error is stored
/// with the progress. Returns the time until the next step has work, if the bucket keeps changing.
///
/// Threads: io thread 0.
/// Durability: objects reach the target before the index that names them, the index before its point, and all before
/// the cursor moves. A former leader can write only further points, which are as exact as any other.
Task<std::chrono::milliseconds> run_step(const push::Link& link, const std::string& bucket, const Settings& settings);

}  // namespace firn::bucket_backup
