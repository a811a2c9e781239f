#include "conversion.h"

#include <array>

#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using Physical = parquet::Type;
using Source = Conversion::Source;
using parquet::LogicalType;
using parquet::schema::PrimitiveNode;

constexpr std::int64_t kNanosPerDay = kMicrosPerDay * 1000;
constexpr std::int64_t kJulianDayOf1970 = 2'440'588;

std::optional<Conversion> same_if(bool condition) { return condition ? std::optional(Conversion{}) : std::nullopt; }

std::optional<Conversion> to_integer(const PrimitiveNode& column, const Type& type) {
  const LogicalType& logical = *column.logical_type();
  const bool narrow = column.physical_type() == Physical::INT32;
  if (!narrow && (column.physical_type() != Physical::INT64 || type.width != 8)) return std::nullopt;
  if (!logical.is_none() && !logical.is_int()) return std::nullopt;
  const bool is_unsigned = logical.is_int() && !static_cast<const parquet::IntLogicalType&>(logical).is_signed();
  return is_unsigned || narrow != (type.width == 4) ? Conversion{Source::little_endian, is_unsigned} : Conversion{};
}

/// Never Source::same, so that every value is checked against the precision.
std::optional<Conversion> to_decimal(const PrimitiveNode& column, const Type& type) {
  if (!column.logical_type()->is_decimal()) return std::nullopt;
  const auto& decimal = static_cast<const parquet::DecimalLogicalType&>(*column.logical_type());
  if (decimal.scale() != type.scale || decimal.precision() > type.precision) return std::nullopt;
  const bool integer = column.physical_type() == Physical::INT32 || column.physical_type() == Physical::INT64;
  return Conversion{integer ? Source::little_endian : Source::big_endian};
}

Conversion rescale(Source source, std::int64_t unit_nanos, const Type& type) {
  const std::int64_t target_nanos = type.nanoseconds ? 1 : 1000;
  if (unit_nanos == target_nanos && source != Source::int96) return {};
  if (unit_nanos < target_nanos) return {.source = source, .divisor = target_nanos / unit_nanos};
  return {.source = source, .multiplier = unit_nanos / target_nanos};
}

template <class Logical>
std::optional<Conversion> from_time_unit(const LogicalType& logical, const Type& type) {
  const auto unit = static_cast<const Logical&>(logical).time_unit();
  if (unit == LogicalType::TimeUnit::MILLIS) return rescale(Source::little_endian, 1'000'000, type);
  if (unit == LogicalType::TimeUnit::MICROS) return rescale(Source::little_endian, 1000, type);
  if (unit == LogicalType::TimeUnit::NANOS) return rescale(Source::little_endian, 1, type);
  return std::nullopt;
}

std::optional<Conversion> to_timestamp(const PrimitiveNode& column, const Type& type) {
  const LogicalType& logical = *column.logical_type();
  if (column.physical_type() == Physical::INT96) return rescale(Source::int96, 1, type);
  if (column.physical_type() == Physical::FIXED_LEN_BYTE_ARRAY) return std::nullopt;  // Parquet's 96-bit timestamps.
  if (logical.is_date() && !type.utc) return rescale(Source::little_endian, kNanosPerDay, type);
  return logical.is_timestamp() ? from_time_unit<parquet::TimestampLogicalType>(logical, type) : std::nullopt;
}

std::optional<Int128> read_integer(Source source, std::string_view value) {
  if (source == Source::big_endian) return from_big_endian(value);
  if (source == Source::int96) {
    return Int128{load<std::int32_t>(value.substr(8)) - kJulianDayOf1970} * kNanosPerDay + load<std::int64_t>(value);
  }
  return value.size() == 4 ? load<std::int32_t>(value) : load<std::int64_t>(value);
}

template <class T>
bool all_fit(const Type& type, std::string_view values) {
  const auto [low, high] = extremes_of<T>({reinterpret_cast<const T*>(values.data()), values.size() / sizeof(T)});
  std::array<char, sizeof(T)> stored{};
  return store_integral(type, low, stored.data()) && store_integral(type, high, stored.data());
}

}  // namespace

// Parquet's library has checked that the logical type fits the physical type.
std::optional<Conversion> Conversion::find(const PrimitiveNode& column, const Type& type) {
  const LogicalType& logical = *column.logical_type();
  const Physical::type physical = column.physical_type();
  const bool fixed = physical == Physical::FIXED_LEN_BYTE_ARRAY && (logical.is_none() || logical.is_UUID());
  switch (type.kind) {
    case Kind::boolean:
      return same_if(physical == Physical::BOOLEAN);
    case Kind::int32:
    case Kind::int64:
      return to_integer(column, type);
    case Kind::float32:
      return same_if(physical == Physical::FLOAT);
    case Kind::float64:
      return physical == Physical::FLOAT ? Conversion{Source::float32} : same_if(physical == Physical::DOUBLE);
    case Kind::decimal:
      return to_decimal(column, type);
    case Kind::date:
      return same_if(logical.is_date());
    case Kind::time:
      return logical.is_time() ? from_time_unit<parquet::TimeLogicalType>(logical, type) : std::nullopt;
    case Kind::timestamp:
      return to_timestamp(column, type);
    case Kind::string:
      return same_if(physical == Physical::BYTE_ARRAY && !logical.is_decimal());
    case Kind::binary:
      return same_if(fixed || (physical == Physical::BYTE_ARRAY && !logical.is_decimal()));
    case Kind::uuid:
    case Kind::fixed:
      return same_if(fixed && column.type_length() == static_cast<int>(type.width));
    default:
      return std::nullopt;
  }
}

bool Conversion::apply(const Type& type, std::string_view value, PaddedBytes& out) const {
  if (source == Source::same) {
    if (type.width != 0 && value.size() != type.width) return false;
    out.append(value);
    return true;
  }
  if (source == Source::float32) {
    out.append(bytes_of(static_cast<double>(load<float>(value))));
    return true;
  }
  std::optional<Int128> number = read_integer(source, value);
  // Engines disagree on unsigned values whose highest bit is set.
  if (!number || (is_unsigned && *number < 0)) return false;
  if (divisor != 1) {
    if (*number % divisor != 0) return false;
    *number /= divisor;
  }
  return store_integral(type, *number * multiplier, out.extend(type.width));
}

bool Conversion::apply_all(const Type& type, std::string_view values, std::size_t width, PaddedBytes& out) const {
  if (values.empty()) return true;
  const bool is_decimal = type.kind == Kind::decimal && source == Source::little_endian;
  if (width == type.width && (source == Source::same || is_decimal)) {
    out.append(values);
    return !is_decimal || (width == 4 ? all_fit<std::int32_t>(type, values) : all_fit<std::int64_t>(type, values));
  }
  for (; !values.empty(); values.remove_prefix(width)) {
    if (!apply(type, values.substr(0, width), out)) return false;
  }
  return true;
}

}  // namespace firn::iceberg::worker::rewriting
