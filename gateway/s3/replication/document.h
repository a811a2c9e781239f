#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/push/configuration.h"

namespace firn::gateway {

/// The role and the validated rules of a <ReplicationConfiguration>. Their targets are not resolved.
/// Errc::malformed_xml, invalid_request, invalid_argument, invalid_storage_class, invalid_tag, not_implemented.
Result<push::Configuration> parse_replication(std::string_view document);

std::string render_replication(const push::Configuration& configuration);

}  // namespace firn::gateway
