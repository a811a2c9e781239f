#include "values.h"

#include <arrow/util/decimal.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "firn/base/numbers.h"

namespace firn::iceberg::worker::rewriting {
namespace {

constexpr auto kPowersOfTen = [] {
  std::array<Int128, 39> powers{1};
  for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

/// Decimals of up to 18 digits are stored as int32 or int64.
bool is_big_endian(const Type& type) { return type.kind == Kind::decimal && type.precision > 18; }

void store_big_endian(Int128 value, std::size_t width, char* out) {
  for (std::size_t i = width; i-- > 0; value >>= 8) out[i] = static_cast<char>(value);
}

/// Days since 1970 of `2017-11-16`.
std::optional<Int128> parse_date(std::string_view text) {
  if (text.size() != 10 || text[4] != '-' || text[7] != '-') return std::nullopt;
  const auto year = parse_number<std::uint16_t>(text.substr(0, 4));
  const auto month = parse_number<unsigned>(text.substr(5, 2));
  const auto day = parse_number<unsigned>(text.substr(8));
  if (!year || !month || !day) return std::nullopt;
  const auto date = std::chrono::year(*year) / std::chrono::month(*month) / std::chrono::day(*day);
  if (!date.ok()) return std::nullopt;
  return std::chrono::sys_days(date).time_since_epoch().count();
}

/// `22:31`, `22:31:08` or `22:31:08.123` since midnight, in units of `digits` decimal places of a second.
std::optional<Int128> parse_time(std::string_view text, std::size_t digits) {
  std::string full(text);
  if (full.size() == 5) full += ":00";
  if (full.size() == 8) full += '.';
  if (full.size() < 9 || full[2] != ':' || full[5] != ':' || full[8] != '.') return std::nullopt;
  if (full.find_first_not_of('0', 9 + digits) != std::string::npos) return std::nullopt;
  full.resize(9 + digits, '0');
  const auto part = [&](std::size_t at, std::size_t size) { return parse_number<unsigned>(full.substr(at, size)); };
  const auto hour = part(0, 2), minute = part(3, 2), second = part(6, 2), fraction = part(9, digits);
  if (!hour || !minute || !second || !fraction || *hour > 23 || *minute > 59 || *second > 59) return std::nullopt;
  return (*hour * 3600 + *minute * 60 + *second) * kPowersOfTen[digits] + *fraction;
}

std::optional<Int128> parse_timestamp(const Type& type, std::string_view text) {
  if (type.utc) {
    if (!text.ends_with("+00:00") && !text.ends_with('Z')) return std::nullopt;
    text.remove_suffix(text.ends_with('Z') ? 1 : 6);
  }
  if (text.size() < 11 || text[10] != 'T') return std::nullopt;
  const std::size_t digits = type.nanoseconds ? 9 : 6;
  const auto days = parse_date(text.substr(0, 10)), time = parse_time(text.substr(11), digits);
  if (!days || !time) return std::nullopt;
  return *days * 86'400 * kPowersOfTen[digits] + *time;
}

std::optional<Int128> parse_decimal(const Type& type, std::string_view text) {
  arrow::Decimal128 value;
  std::int32_t precision = 0, scale = 0;
  if (!arrow::Decimal128::FromString(text, &value, &precision, &scale).ok()) return std::nullopt;
  if (scale != type.scale || precision > 38) return std::nullopt;
  return (Int128{value.high_bits()} << 64) | value.low_bits();
}

std::optional<Int128> parse_integral(const Type& type, std::string_view text) {
  if (type.kind == Kind::decimal) return parse_decimal(type, text);
  if (type.kind == Kind::date) return parse_date(text);
  if (type.kind == Kind::time) return parse_time(text, 6);
  if (type.kind == Kind::timestamp) return parse_timestamp(type, text);
  return parse_number<std::int64_t>(text);
}

std::optional<std::string> parse_hex(const Type& type, std::string text) {
  if (type.kind == Kind::uuid) std::erase(text, '-');
  if (text.size() % 2 != 0 || (type.width != 0 && text.size() / 2 != type.width)) return std::nullopt;
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); i += 2) {
    const auto byte = parse_number<std::uint8_t, 16>(std::string_view(text).substr(i, 2));
    if (!byte) return std::nullopt;
    bytes.push_back(static_cast<char>(*byte));
  }
  return bytes;
}

}  // namespace

bool is_integral(const Type& type) {
  return type.kind == Kind::int32 || type.kind == Kind::int64 || type.kind == Kind::decimal ||
         type.kind == Kind::date || type.kind == Kind::time || type.kind == Kind::timestamp;
}

Int128 load_integral(const Type& type, std::string_view stored) {
  if (is_big_endian(type)) return from_big_endian(stored).value_or(0);
  return type.width == 4 ? load<std::int32_t>(stored) : load<std::int64_t>(stored);
}

bool store_integral(const Type& type, Int128 value, char* out) {
  const bool decimal = type.kind == Kind::decimal;
  const Int128 highest = (decimal ? kPowersOfTen[type.precision] : Int128{1} << (8 * type.width - 1)) - 1;
  if (value > highest || value < (decimal ? -highest : -highest - 1)) return false;
  if (is_big_endian(type)) {
    store_big_endian(value, type.width, out);
  } else {
    std::memcpy(out, &value, type.width);
  }
  return true;
}

std::optional<Int128> from_big_endian(std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  Int128 value = static_cast<signed char>(bytes.front());
  for (const char byte : bytes.substr(1)) {
    if (bytes.size() > sizeof value && value >> 119 != 0 && value >> 119 != -1) return std::nullopt;
    value = value * 256 + static_cast<unsigned char>(byte);
  }
  return value;
}

std::string shortest_big_endian(Int128 value) {
  std::size_t width = 1;
  while (value >> (8 * width - 1) != 0 && value >> (8 * width - 1) != -1) ++width;
  std::string bytes(width, '\0');
  store_big_endian(value, width, bytes.data());
  return bytes;
}

std::string_view first_code_points(std::string_view text, std::size_t count) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if ((text[i] & 0xC0) != 0x80 && count-- == 0) return text.substr(0, i);
  }
  return text;
}

std::optional<std::string> parse_value(const Type& type, std::string_view text) {
  if (is_integral(type)) {
    std::string stored(type.width, '\0');
    const auto value = parse_integral(type, text);
    return value && store_integral(type, *value, stored.data()) ? std::optional(stored) : std::nullopt;
  }
  if (type.kind == Kind::float32 || type.kind == Kind::float64) {
    const auto value = parse_number<double>(text);
    if (!value) return std::nullopt;
    return type.width == 4 ? std::string(bytes_of(static_cast<float>(*value))) : std::string(bytes_of(*value));
  }
  if (type.kind == Kind::boolean) {
    if (text != "true" && text != "false") return std::nullopt;
    return std::string(1, text == "true");
  }
  if (type.kind == Kind::string) return std::string(text);
  return parse_hex(type, std::string(text));
}

}  // namespace firn::iceberg::worker::rewriting
