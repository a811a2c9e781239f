#include "auth/uri_encoding.h"

#include <array>
#include <cstddef>

#include "firn/base/percent_decoding.h"

namespace firn::gateway {
namespace {

constexpr std::array<bool, 256> kUnreserved = [] {
  std::array<bool, 256> unreserved{};
  for (const char c : std::string_view("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~")) {
    unreserved[static_cast<unsigned char>(c)] = true;
  }
  return unreserved;
}();

void append_encoded(std::string& out, char c, std::string_view kept) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  const auto byte = static_cast<unsigned char>(c);
  if (kUnreserved[byte] || kept.find(c) != std::string_view::npos) {
    out.push_back(c);
    return;
  }
  const char escape[3] = {'%', kDigits[byte >> 4], kDigits[byte & 15]};
  out.append(escape, sizeof escape);
}

}  // namespace

void append_percent_encoded(std::string& out, std::string_view text, std::string_view kept) {
  for (const char byte : text) append_encoded(out, byte, kept);
}

void append_canonical_path(std::string& out, std::string_view raw) {
  for (std::size_t at = 0; at < raw.size();) append_encoded(out, next_percent_decoded(raw, at, PlusSign::plus), "/");
}

void append_canonical_query_text(std::string& out, std::string_view raw) {
  for (std::size_t at = 0; at < raw.size();) append_encoded(out, next_percent_decoded(raw, at, PlusSign::space), {});
}

}  // namespace firn::gateway
