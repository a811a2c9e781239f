#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn::gateway {

inline constexpr std::string_view kCorsSetting = "cors";

// The row of the table of settings. Errc::malformed_xml, invalid_request, max_message_length_exceeded.
Result<std::string> parse_cors(std::string_view document);
Result<std::string> render_cors(std::string_view value);

/// The stored value of one rule that allows these origins everything. Empty if there are none.
std::string cors_for_origins(std::vector<std::string> origins);

/// A cross-origin request, or the request that a preflight describes.
struct CorsRequest {
  std::string_view origin;
  std::string_view method;
  std::string_view headers;       ///< Access-Control-Request-Headers: names separated by commas.
  bool with_credentials = false;  ///< Allow them also under a rule for every origin.
};

/// The Access-Control-* response headers of the first rule in the stored `value` that allows the request. Empty if no
/// rule does.
Result<std::vector<std::pair<std::string, std::string>>> match_cors(std::string_view value, const CorsRequest& request);

}  // namespace firn::gateway
