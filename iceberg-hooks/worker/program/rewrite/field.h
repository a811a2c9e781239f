#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace firn::iceberg::worker::rewriting {

enum class Kind : std::uint8_t {
  unsupported,
  unknown,
  boolean,
  int32,
  int64,
  float32,
  float64,
  decimal,
  date,
  time,
  timestamp,
  string,
  uuid,
  fixed,
  binary,
  structure,
  list,
  map,
  variant,
};

struct Type {
  Kind kind = Kind::unsupported;
  std::string name;  ///< As in the table's schema.
  int precision = 0, scale = 0;
  bool utc = false, nanoseconds = false;
  /// The bytes of a value as Parquet stores it, with one byte for a boolean. 0 if the length varies.
  std::uint32_t width = 0;
};

inline constexpr std::int32_t kNoId = -1;
inline constexpr std::int32_t kRowId = 2147483540, kLastUpdatedSequenceNumber = 2147483539;

/// A node of an Iceberg schema.
struct Field {
  std::int32_t id = kNoId;
  std::string name;
  bool required = false;
  Type type;
  /// A struct's fields, a list's element, a map's key and value, or the two binary parts of a variant.
  std::vector<Field> children;
  std::optional<std::string> initial_default;  ///< The contents of a JSON string, or other JSON as text.
  bool hidden = false;                         ///< Stored in the output, but not part of the table's current schema.
};

/// A primitive field, which is one Parquet column of the output.
struct Leaf {
  std::int32_t id = kNoId;
  std::string name;  ///< The full name, with dots.
  Type type;
  std::int16_t definition_max = 0, repetition_max = 0;
  bool hidden = false;
};

}  // namespace firn::iceberg::worker::rewriting
