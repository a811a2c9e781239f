#pragma once

#include <string>
#include <string_view>

namespace firn::gateway {

/// Appends `text` with all but A-Z a-z 0-9 - . _ ~ and the bytes in `kept` as upper-case %XX.
void append_percent_encoded(std::string& out, std::string_view text, std::string_view kept = {});

/// Signature V4's UriEncode, applied to the decoded form of `raw`. Unreserved bytes (A-Z a-z 0-9 - . _ ~) are kept, and
/// all others become upper-case %XX. A '%' that starts no valid escape is encoded like any other byte.
void append_canonical_path(std::string& out, std::string_view raw);        ///< '/' and "%2F" both become '/'.
void append_canonical_query_text(std::string& out, std::string_view raw);  ///< '/' is encoded, '+' means a space.

}  // namespace firn::gateway
