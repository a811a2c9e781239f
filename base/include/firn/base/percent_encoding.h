#pragma once

#include <string>
#include <string_view>

namespace firn {

/// The bytes other than letters and digits that need no escape anywhere in a URI (RFC 3986, section 2.3).
inline constexpr std::string_view kUnreservedMarks = "-._~";

/// `text` with every byte as upper-case %XX, except ASCII letters, digits and the bytes in `kept`.
std::string percent_encoded(std::string_view text, std::string_view kept);

}  // namespace firn
