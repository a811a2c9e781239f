#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// An escape is '%' and two hexadecimal digits of either case. Any other '%' is a bad escape.
namespace firn {

/// The meaning of '+': itself in a path, a space in a query or a form.
enum class PlusSign : bool { plus, space };

/// `text` with every escape replaced by its byte. Nothing if it has a bad escape.
std::optional<std::string> percent_decoded(std::string_view text, PlusSign plus);

/// The same, but a bad escape stays as it is.
std::string percent_decoded_leniently(std::string_view text, PlusSign plus);

/// Appends the decoded `text`. False at a bad escape; `out` then holds the part before it.
[[nodiscard]] bool append_percent_decoded(std::string& out, std::string_view text, PlusSign plus);

/// Decodes the byte or escape at `at`, which must be inside `text`, and moves `at` past it. A bad escape yields its
/// '%'. Inline, because the signature check calls it for every byte of a request's target.
inline char next_percent_decoded(std::string_view text, std::size_t& at, PlusSign plus) {
  static constexpr std::array<std::int8_t, 256> kDigitValues = [] {
    std::array<std::int8_t, 256> values{};
    values.fill(-1);
    for (std::size_t i = 0; i < 10; ++i) values['0' + i] = static_cast<std::int8_t>(i);
    for (std::size_t i = 0; i < 6; ++i) values['a' + i] = values['A' + i] = static_cast<std::int8_t>(10 + i);
    return values;
  }();
  const char c = text[at++];
  if (c == '+' && plus == PlusSign::space) return ' ';
  if (c != '%' || text.size() - at < 2) return c;
  const int high = kDigitValues[static_cast<unsigned char>(text[at])];
  const int low = kDigitValues[static_cast<unsigned char>(text[at + 1])];
  if (high < 0 || low < 0) return c;
  at += 2;
  return static_cast<char>(high << 4 | low);
}

}  // namespace firn
