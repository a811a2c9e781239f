#pragma once

#include "values.h"

namespace firn::config {

/// The settings of master keys, external authorisation, trusted proxies and the audit log.
Result<> take_security(const Values& values, Config& config);

}  // namespace firn::config
