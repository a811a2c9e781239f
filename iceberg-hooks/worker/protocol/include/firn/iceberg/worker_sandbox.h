#pragma once

#include <string_view>

#include "firn/base/result.h"

/// The table worker's sandbox: docs/internals/decisions/0041.
namespace firn::iceberg {

/// From here on, the process can only compute, allocate memory and use its open descriptors. Other system calls fail
/// with EPERM. A mechanism that the host does not offer is left out. After an error, the process must not go on.
Result<> enter_sandbox();

/// A warning for operators if a child of this process would get less than that. Otherwise empty.
std::string_view sandbox_warning();

}  // namespace firn::iceberg
