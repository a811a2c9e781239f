#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/gateway/journal.h"

/// The XML of S3's metadata configuration. Errc::malformed_xml, invalid_request, not_implemented.
namespace firn::gateway {

/// Leaves `bucket` empty.
Result<JournalConfiguration> parse_metadata_configuration(std::string_view text);
/// Returns the days of retention.
Result<std::uint32_t> parse_journal_update(std::string_view text);
std::string render_metadata_configuration(const Journal& journal);

}  // namespace firn::gateway
