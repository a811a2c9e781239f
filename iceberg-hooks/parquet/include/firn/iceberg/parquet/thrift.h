#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

/// Thrift's compact protocol as a generic tree, so that fields that Firn does not know are written back unchanged.
namespace firn::iceberg::thrift {

inline constexpr int kDepthMax = 32;
/// Values that one `decode` creates. Each takes 72 bytes.
inline constexpr std::size_t kValuesMax = 400'000;

/// With the numbers of the wire format.
enum class Type : std::uint8_t { yes = 1, no, i8, i16, i32, i64, real, binary, list, set, map, record, uuid };

struct Value {
  Type type = Type::record;
  Type element = Type::record;  ///< The type of a list's or set's items.
  bool encoded = false;         ///< A container that is kept in `bytes`, and not in `items`.
  std::int16_t id = 0;          ///< The field id, within a record.
  std::int64_t number = 0;
  std::string bytes = {};
  std::vector<Value> items = {};  ///< A record's fields by ascending id, or a list's items.

  /// A record's field. One of another type counts as absent, as it does for Thrift's generated readers.
  const Value* find(std::int16_t field, Type wanted) const;
  Value* find(std::int16_t field, Type wanted);
  std::optional<std::int64_t> integer(std::int16_t field, Type wanted) const;
  /// Adds or replaces a record's field.
  Value& set(std::int16_t field, Value value);
  void erase(std::int16_t field);
};

inline Value i16(std::int64_t number) { return {.type = Type::i16, .number = number}; }
inline Value i32(std::int64_t number) { return {.type = Type::i32, .number = number}; }
inline Value i64(std::int64_t number) { return {.type = Type::i64, .number = number}; }
inline Value binary(std::string_view bytes) { return {.type = Type::binary, .bytes = std::string(bytes)}; }
Value list_of(Type element, std::vector<Value> items);
/// The same record in its encoded form, which needs less memory.
Value packed(const Value& record);

/// Decodes the record at the start of `bytes`. Containers more than `levels` deep, and all maps, are validated and stay
/// encoded; the record itself is level 1. Errc::corrupt, with a constant message, if it is malformed or over a limit.
Result<Value> decode(std::string_view bytes, int levels);
std::string encode(const Value& record);

/// The zigzag form of ULEB128. Parquet's pages use it too.
void append_zigzag(std::string& out, std::int64_t value);

}  // namespace firn::iceberg::thrift
