#include "keys.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <limits>
#include <string>
#include <vector>

#include "firn/iceberg/transform_math.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using Name = Transform::Name;

/// The positive N of `name[N]`.
std::optional<std::int32_t> argument_of(std::string_view text, std::string_view opening) {
  if (!text.starts_with(opening) || !text.ends_with(']')) return std::nullopt;
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data() + opening.size(), &text.back(), value);
  return error == std::errc() && end == &text.back() && value > 0 ? std::optional(value) : std::nullopt;
}

/// An integral value of at most 64 bits, with nanoseconds reduced to microseconds.
std::int64_t coarse(const Type& type, std::string_view stored) {
  const auto value = static_cast<std::int64_t>(load_integral(type, stored));
  return type.nanoseconds ? floor_divide<std::int64_t>(value, 1000) : value;
}

std::uint32_t bucket_hash(const Type& type, std::string_view stored) {
  if (type.kind == Kind::decimal) return murmur3(shortest_big_endian(load_integral(type, stored)));
  return is_integral(type) ? murmur3(bytes_of(coarse(type, stored))) : murmur3(stored);
}

/// The result of a time transform.
std::int64_t period_of(const KeyField& field, std::string_view stored) {
  const std::int64_t value = coarse(field.type, stored);
  if (field.transform.name == Name::hour) return floor_divide(value, kMicrosPerDay / 24);
  const std::int64_t days = field.type.kind == Kind::date ? value : floor_divide(value, kMicrosPerDay);
  if (field.transform.name == Name::day) return days;
  return field.transform.name == Name::month ? month_of(days) : floor_divide<std::int64_t>(month_of(days), 12);
}

void append_unsigned(std::uint64_t value, PaddedBytes& key) { key.append(bytes_of(__builtin_bswap64(value))); }

constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;

void append_signed(std::int64_t value, PaddedBytes& key) { append_unsigned(value ^ kSignBit, key); }

void append_real(double value, PaddedBytes& key) {
  const auto bits = std::bit_cast<std::uint64_t>(std::isnan(value) ? std::numeric_limits<double>::quiet_NaN() : value);
  append_unsigned((bits & kSignBit) != 0 ? ~bits : bits | kSignBit, key);
}

/// Escapes zero bytes and ends with two, so that no value is a prefix of another.
void append_terminated(std::string_view bytes, PaddedBytes& key) {
  for (std::size_t zero = 0; (zero = bytes.find('\0')) != std::string_view::npos; bytes.remove_prefix(zero + 1)) {
    key.append(bytes.substr(0, zero + 1));
    key.push_back('\xFF');
  }
  key.append(bytes);
  key.append(2, '\0');
}

void append_integral(const KeyField& field, std::string_view stored, PaddedBytes& key) {
  Int128 value = load_integral(field.type, stored);
  // The quotient orders as the truncated value does, and cannot overflow.
  if (field.transform.name == Name::truncate) value = floor_divide<Int128>(value, field.transform.argument);
  if (field.type.width <= 8) return append_signed(static_cast<std::int64_t>(value), key);
  append_signed(static_cast<std::int64_t>(value >> 64), key);
  append_unsigned(static_cast<std::uint64_t>(value), key);
}

void append_value(const KeyField& field, std::string_view stored, PaddedBytes& key) {
  const auto& [name, argument] = field.transform;
  const Kind kind = field.type.kind;
  if (name == Name::bucket) return append_unsigned((bucket_hash(field.type, stored) & 0x7FFFFFFF) % argument, key);
  if (name != Name::identity && name != Name::truncate) return append_signed(period_of(field, stored), key);
  if (is_integral(field.type)) return append_integral(field, stored, key);
  if (kind == Kind::float32) return append_real(static_cast<double>(load<float>(stored)), key);
  if (kind == Kind::float64) return append_real(load<double>(stored), key);
  if (name == Name::truncate) {
    stored = kind == Kind::string ? first_code_points(stored, argument) : stored.substr(0, argument);
  }
  if (field.type.width == 0) return append_terminated(stored, key);
  key.append(stored);
}

constexpr std::size_t kIntegerKeyBytes = 1 + sizeof(std::int64_t);

/// The fast path for integers without nulls or transforms. Their keys have one length, so it works by column.
Column encode_integers(const Batch& batch, std::span<const KeyField> fields) {
  const auto size = static_cast<std::uint32_t>(fields.size() * kIntegerKeyBytes);
  Column keys;
  std::generate_n(keys.ends.extend(batch.rows()), batch.rows(), [size, end = 0U]() mutable { return end += size; });
  char* const out = keys.bytes.extend(batch.rows() * size);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const char marker = fields[i].nulls_first;
    const std::uint64_t flipped = fields[i].descending ? ~kSignBit : kSignBit;
    std::size_t at = i * kIntegerKeyBytes;
    batch.columns[fields[i].column].for_each_value([&](std::string_view stored) {
      const std::int64_t value = stored.size() == 4 ? load<std::int32_t>(stored) : load<std::int64_t>(stored);
      const std::uint64_t word = __builtin_bswap64(value ^ flipped);
      out[at] = marker;
      std::memcpy(out + at + 1, &word, sizeof word);
      at += size;
    });
  }
  return keys;
}

}  // namespace

std::optional<Transform> Transform::parse(std::string_view text, const Type& type) {
  const Kind kind = type.kind;
  const bool has_date = kind == Kind::date || kind == Kind::timestamp;
  if (text == "identity") return Transform{Name::identity};
  if (text == "void") return Transform{Name::always_null};
  if (text == "year" && has_date) return Transform{Name::year};
  if (text == "month" && has_date) return Transform{Name::month};
  if (text == "day" && has_date) return Transform{Name::day};
  if (text == "hour" && kind == Kind::timestamp) return Transform{Name::hour};
  if (kind == Kind::boolean || kind == Kind::float32 || kind == Kind::float64) return std::nullopt;
  if (const auto buckets = argument_of(text, "bucket[")) return Transform{Name::bucket, *buckets};
  if (has_date || kind == Kind::time || kind == Kind::uuid || kind == Kind::fixed) return std::nullopt;
  if (const auto width = argument_of(text, "truncate[")) return Transform{Name::truncate, *width};
  return std::nullopt;
}

Column encode_keys(const Batch& batch, std::span<const KeyField> fields) {
  const auto is_plain = [&](const KeyField& field) {
    return field.transform.name == Name::identity && is_integral(field.type) && field.type.width <= 8 &&
           batch.columns[field.column].is_dense();
  };
  if (std::ranges::all_of(fields, is_plain)) return encode_integers(batch, fields);
  Column keys;
  keys.ends.reserve(batch.rows());
  keys.bytes.reserve(batch.rows() * fields.size() * kIntegerKeyBytes);
  std::vector<std::size_t> next_value(fields.size());
  for (std::size_t row = 0; row < batch.rows(); ++row) {
    for (std::size_t i = 0; i < fields.size(); ++i) {
      const KeyField& field = fields[i];
      const Column& column = batch.columns[field.column];
      const bool null = column.definitions[row] != column.definition_max || field.transform.name == Name::always_null;
      keys.bytes.push_back(null != field.nulls_first);
      if (null) continue;
      const std::size_t start = keys.bytes.size();
      append_value(field, column.value(next_value[i]++), keys.bytes);
      if (!field.descending) continue;
      for (char& byte : std::span(keys.bytes).subspan(start)) byte = static_cast<char>(~byte);
    }
    keys.end_value();
  }
  return keys;
}

}  // namespace firn::iceberg::worker::rewriting
