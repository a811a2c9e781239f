#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn {

struct PemBlock {
  std::string label;  ///< "CERTIFICATE"
  std::string der;    ///< Empty if `encrypted`.
  bool encrypted = false;
};

/// The blocks of a PEM file, in order; none if the file is not PEM. Accepts files as editors and `cat` leave them:
/// UTF-8 or UTF-16 with a byte order mark, any line ending, indentation, text between blocks, and no line break after
/// a block. Lines that start with '#' are skipped. Errc::corrupt for a block that is truncated or not base64.
Result<std::vector<PemBlock>> parse_pem(std::string_view file);

/// One block in the strict form of RFC 7468.
std::string format_pem(std::string_view label, std::string_view der);

}  // namespace firn
