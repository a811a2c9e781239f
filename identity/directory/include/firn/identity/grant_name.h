#pragma once

#include <cstddef>
#include <string>
#include <string_view>

// `firn grant` names its inline policy "grant-TARGET-DIGEST".

namespace firn::identity {

inline constexpr std::string_view kGrantNamePrefix = "grant-";
inline constexpr std::size_t kGrantDigestDigits = 12;

/// `target` ends with a dash, and `digest` is hexadecimal.
inline std::string grant_name(std::string_view target, std::string_view digest) {
  return std::string(kGrantNamePrefix).append(target).append(digest.substr(0, kGrantDigestDigits));
}

inline bool is_grant_name(std::string_view name) {
  const std::string_view digest = name.substr(name.rfind('-') + 1);
  return name.starts_with(kGrantNamePrefix) && digest.size() == kGrantDigestDigits &&
         digest.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace firn::identity
