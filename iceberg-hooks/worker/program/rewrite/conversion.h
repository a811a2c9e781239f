#pragma once

#include <parquet/schema.h>

#include <cstdint>
#include <optional>
#include <string_view>

#include "field.h"
#include "padded_array.h"

namespace firn::iceberg::worker::rewriting {

/// Turns the values of a file's column into stored values of the table's type, without loss.
struct Conversion {
  enum class Source : std::uint8_t { same, float32, little_endian, big_endian, int96 };
  Source source = Source::same;
  bool is_unsigned = false;
  std::int64_t multiplier = 1, divisor = 1;

  /// Nothing if the column cannot be read as `type`.
  static std::optional<Conversion> find(const parquet::schema::PrimitiveNode& column, const Type& type);
  /// Appends to `out`. False if `type` cannot represent the value exactly.
  bool apply(const Type& type, std::string_view value, PaddedBytes& out) const;
  /// Likewise for an aligned array of values of `width` bytes each.
  bool apply_all(const Type& type, std::string_view values, std::size_t width, PaddedBytes& out) const;
};

}  // namespace firn::iceberg::worker::rewriting
