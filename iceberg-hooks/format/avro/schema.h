#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn::iceberg::avro {

enum class Kind : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  fixed,
  enumeration,
  array,
  map,
  record,
  union_of,
};

struct Type;

struct Field {
  std::string name;
  std::optional<std::int32_t> id;  ///< Iceberg's `field-id`.
  const Type* type = nullptr;
  /// The field's JSON. Null if definitions are not kept, or if it uses a named type that is defined outside it.
  std::shared_ptr<const std::string> definition;
};

struct Type {
  Kind kind = Kind::null;
  bool zero_width = false;            ///< Every value is encoded as no bytes.
  std::uint32_t depth = 1;            ///< Levels of nesting, through named types too.
  std::uint32_t size = 0;             ///< Bytes of a fixed; symbols of an enumeration.
  std::string logical_type;           ///< Empty if there is none.
  const Type* items = nullptr;        ///< For an array or a map.
  std::vector<Field> fields;          ///< For a record.
  std::vector<const Type*> branches;  ///< For a union.
};

/// A parsed Avro schema. Recursive types are rejected: Iceberg has none, and they would unbound a value's depth.
///
/// Threads: immutable. Memory: proportional to the JSON, at most kSchemaBytesMax of it. Types stay valid across moves.
class Schema {
 public:
  static constexpr std::size_t kSchemaBytesMax = 1 << 20;  ///< Manifest schemas have about 4 KiB.
  static constexpr std::uint32_t kDepthMax = 16;           ///< Manifest schemas have 6 levels.
  /// These take time to visit but consume no input, so their number bounds the work per byte.
  static constexpr std::size_t kZeroWidthFieldsMax = 16;

  enum class Definitions : std::uint8_t { drop, keep };

  /// Errc::corrupt with a message for the client.
  static Result<Schema> parse(std::string_view json, Definitions definitions);

  const Type& root() const { return *root_; }

 private:
  std::unique_ptr<std::deque<Type>> types_;
  const Type* root_ = nullptr;
};

}  // namespace firn::iceberg::avro
