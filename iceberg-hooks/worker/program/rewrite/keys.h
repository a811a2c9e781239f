#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "batch.h"
#include "field.h"

namespace firn::iceberg::worker::rewriting {

struct Transform {
  enum class Name : std::uint8_t { identity, bucket, truncate, year, month, day, hour, always_null };
  Name name = Name::identity;
  std::int32_t argument = 0;

  /// Nothing if the transform is unknown or does not apply to the type.
  static std::optional<Transform> parse(std::string_view text, const Type& type);
};

struct KeyField {
  std::size_t column = 0;  ///< In the batch. It must not be repeated.
  Type type;
  Transform transform;
  bool descending = false, nulls_first = true;
};

/// Returns a column whose values are the keys of the rows. Keys compare bytewise as their fields compare in Java: null
/// equals null, all NaNs are equal and greater than infinity, and -0.0 is less than 0.0.
Column encode_keys(const Batch& batch, std::span<const KeyField> fields);

}  // namespace firn::iceberg::worker::rewriting
