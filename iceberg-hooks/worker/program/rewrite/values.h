#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "field.h"

/// Single values. A stored value has the bytes that the output's Parquet column has in plain encoding.
namespace firn::iceberg::worker::rewriting {

using Int128 = __int128;

inline constexpr std::int64_t kMicrosPerDay = 86'400'000'000;

template <class T>
T load(std::string_view stored) {
  T value;
  std::memcpy(&value, stored.data(), sizeof value);
  return value;
}

template <class T>
std::string_view bytes_of(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

/// The lowest and the highest of at least one number. Compilers do not vectorise std::ranges::minmax.
template <class T>
std::pair<T, T> extremes_of(std::span<const T> numbers) {
  T low = numbers.front(), high = low;
  for (const T number : numbers) {
    low = std::min(low, number);
    high = std::max(high, number);
  }
  return {low, high};
}

/// Whether values of the type are integers: int, long, date, time, timestamps, and decimals without their scale.
bool is_integral(const Type& type);
Int128 load_integral(const Type& type, std::string_view stored);
/// Writes the `type.width` bytes of the stored form. False if the value is outside the type's range.
bool store_integral(const Type& type, Int128 value, char* out);

/// Reads big-endian two's complement. Nothing if `bytes` is empty or the number needs more than 128 bits.
std::optional<Int128> from_big_endian(std::string_view bytes);
/// Big-endian two's complement without redundant sign bytes.
std::string shortest_big_endian(Int128 value);

/// The first `count` code points of UTF-8 text.
std::string_view first_code_points(std::string_view text, std::size_t count);

/// The stored form of a value in the specification's JSON serialization. Nothing if it is not a value of the type.
std::optional<std::string> parse_value(const Type& type, std::string_view text);

}  // namespace firn::iceberg::worker::rewriting
