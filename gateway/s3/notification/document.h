#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/events/rules.h"

namespace firn::gateway {

/// Parses and validates a NotificationConfiguration, and generates the missing ids. Does not look up the targets.
/// Errc::malformed_xml, invalid_argument, and not_implemented for EventBridge.
Result<std::vector<events::Rule>> parse_notification(std::string_view document);

std::string render_notification(std::span<const events::Rule> rules);

/// S3's error for an ARN that names no usable target.
Error invalid_destination(std::string_view arn, std::string_view reason);

}  // namespace firn::gateway
