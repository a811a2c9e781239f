#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/lifecycle/rules.h"

namespace firn::gateway {

/// Parses and validates a <LifecycleConfiguration>. A rule without an ID keeps an empty one.
/// Errc::malformed_xml, invalid_argument, invalid_request, invalid_tag; not_implemented for MinIO's extensions.
Result<lifecycle::Rules> parse_lifecycle(std::string_view document);

/// Rejects contradictory rules with S3's errors.
Result<> validate_lifecycle(const lifecycle::Rules& rules);

std::string write_lifecycle(const lifecycle::Rules& rules);

}  // namespace firn::gateway
