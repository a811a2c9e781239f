#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "firn/base/percent_encoding.h"

namespace firn {

/// The first 1,024 bytes of a client's text, with all but printable ASCII as %XX. Safe for JSON and for terminals.
inline std::string printable_ascii(std::string_view text) {
  constexpr std::size_t kBytesMax = 1024;
  return percent_encoded(text.substr(0, kBytesMax), R"( !"#$%&'()*+,-./:;<=>?@[\]^_`{|}~)");
}

}  // namespace firn
