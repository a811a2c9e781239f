#pragma once

#include <vector>

#include "apply/context.h"
#include "changes/change_rows.h"

namespace firn::metadata {

/// `consumers` are all of the bucket's.
Result<ChangeLogStatus> log_status(const Reader& state, BucketId bucket, const LogHead& head,
                                   const std::vector<Consumer>& consumers);

/// Erases one batch of the rows and held bytes that none of `consumers` needs. The caller stores `head`.
Result<> trim_log(Context& context, BucketId bucket, LogHead& head, const std::vector<Consumer>& consumers);

}  // namespace firn::metadata
