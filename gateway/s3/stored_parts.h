#pragma once

#include "firn/objects/store.h"
#include "s3/request.h"

namespace firn::gateway {

/// Errc::invalid_part, with the detail "part N", if the data of a listed part no longer exists. Restored metadata can
/// have parts whose extents were deleted after the backup. A restore needs a restart, so only uploads that began
/// before this process are checked.
Task<> check_parts_are_stored(const Request& request, const metadata::Upload& upload,
                              const metadata::CompleteUpload& complete);

}  // namespace firn::gateway
