#pragma once

#include <fmt/format.h>

#include <iterator>
#include <string>
#include <string_view>

namespace firn::gateway {

/// The most client input in a log line: enough to distinguish requests.
inline constexpr std::size_t kLoggedBytesMax = 256;

/// Makes client input safe to log: truncated, and in printable ASCII.
inline std::string logged(std::string_view sent) {
  std::string text;
  for (const char c : sent.substr(0, kLoggedBytesMax)) {
    if (c >= ' ' && c <= '~') {
      text.push_back(c);
    } else {
      fmt::format_to(std::back_inserter(text), "\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  if (sent.size() > kLoggedBytesMax) fmt::format_to(std::back_inserter(text), "... ({} bytes)", sent.size());
  return text;
}

}  // namespace firn::gateway
