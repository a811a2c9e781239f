#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>

// Numbers in the syntax of std::from_chars. Leading zeros are valid, and so is '-' for a signed type. White space,
// '+' and "0x" are not. A floating-point type also accepts an exponent, "inf" and "nan".
namespace firn {

/// The number that is all of `text`. Nothing if the text is empty, has other bytes, or is out of the range of `T`.
template <class T = std::uint64_t, int kBase = 10>
std::optional<T> parse_number(std::string_view text) {
  T value{};
  const char* const end = text.data() + text.size();
  std::from_chars_result parsed{};
  if constexpr (std::is_floating_point_v<T>) {
    static_assert(kBase == 10);
    parsed = std::from_chars(text.data(), end, value);
  } else {
    parsed = std::from_chars(text.data(), end, value, kBase);
  }
  if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
  return value;
}

/// The integer at the start of `text`, whatever follows it. Nothing if there is none, or it is out of the range of `T`.
template <class T = std::uint64_t, int kBase = 10>
std::optional<T> parse_leading_number(std::string_view text) {
  T value{};
  if (std::from_chars(text.data(), text.data() + text.size(), value, kBase).ec != std::errc{}) return std::nullopt;
  return value;
}

}  // namespace firn
