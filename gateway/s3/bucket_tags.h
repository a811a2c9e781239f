#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

namespace firn::gateway {

inline constexpr std::string_view kTagsSetting = "tagging";

// The row of the table of settings.
Result<std::string> parse_bucket_tags(std::string_view document);
Result<std::string> render_bucket_tags(std::string_view value);

/// Validates the tags and returns the value to store, which is empty for no tags. Errc::invalid_tag, and bad_request
/// for more than 50.
Result<std::string> encode_bucket_tags(const metadata::NameValues& tags);
Result<metadata::NameValues> decode_bucket_tags(std::string_view value);

}  // namespace firn::gateway
