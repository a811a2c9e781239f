#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "firn/base/result.h"

namespace firn::cli {

/// Cuts every http and https URL in `text` after its host and port. Any other part can hold a password or a token.
std::string redact_urls(std::string_view text);

/// Writes a new zip file that only its owner can read, and returns its size. `files` maps names to contents. Fails if
/// `path` exists, and leaves no partial file after an error.
Result<std::uint64_t> write_private_zip(const std::string& path, const std::map<std::string, std::string>& files);

}  // namespace firn::cli
