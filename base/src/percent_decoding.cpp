#include "firn/base/percent_decoding.h"

namespace firn {

bool append_percent_decoded(std::string& out, std::string_view text, PlusSign plus) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t before = at;
    const char byte = next_percent_decoded(text, at, plus);
    if (text[before] == '%' && at == before + 1) return false;
    out.push_back(byte);
  }
  return true;
}

std::optional<std::string> percent_decoded(std::string_view text, PlusSign plus) {
  std::string decoded;
  if (!append_percent_decoded(decoded, text, plus)) return std::nullopt;
  return decoded;
}

std::string percent_decoded_leniently(std::string_view text, PlusSign plus) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size();) decoded.push_back(next_percent_decoded(text, at, plus));
  return decoded;
}

}  // namespace firn
