#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "firn/metadata/wire.h"

/// The format of wire.h for messages between sites. Encoding copies a nested body once, and decoding limits memory.
namespace firn::replication {
namespace codec {

namespace wire = metadata::wire;

template <class T>
inline constexpr bool kIsLeaf = std::is_integral_v<T> || std::is_enum_v<T> || wire::detail::kIs<T, Id> ||
                                std::is_same_v<T, std::string> || std::is_same_v<T, Uuid>;

/// Appends the tag of a nested message and room for its length. Returns the offset of its first byte.
std::size_t begin_nested(std::string& out, std::size_t tag);
void end_nested(std::string& out, std::size_t start);

template <class T>
void write_members(std::string& out, const T& message);
template <class T>
bool read_members(std::string_view in, T& message, std::size_t& budget_bytes);

template <class T>
void write(std::string& out, std::size_t tag, const T& value) {
  if constexpr (kIsLeaf<T>) {
    wire::detail::write(out, tag, value);
  } else if constexpr (wire::detail::kIs<T, std::optional>) {
    if (value) codec::write(out, tag, *value);
  } else if constexpr (wire::detail::kIs<T, std::vector>) {
    for (const auto& element : value) codec::write(out, tag, element);
  } else {
    const std::size_t start = begin_nested(out, tag);
    codec::write_members(out, value);
    end_nested(out, start);
  }
}

template <class T>
bool read(const wire::Field& field, T& value, std::size_t& budget_bytes) {
  if constexpr (kIsLeaf<T>) {
    return wire::detail::read(field, value);
  } else if constexpr (wire::detail::kIs<T, std::optional>) {
    return codec::read(field, value.emplace(), budget_bytes);
  } else if constexpr (wire::detail::kIs<T, std::vector>) {
    if (budget_bytes < sizeof(typename T::value_type)) return false;
    budget_bytes -= sizeof(typename T::value_type);
    return codec::read(field, value.emplace_back(), budget_bytes);
  } else {
    return !field.is_varint && codec::read_members(field.bytes, value, budget_bytes);
  }
}

template <class T>
void write_members(std::string& out, const T& message) {
  wire::detail::each_member(message, [&out](std::size_t tag, const auto& member) { codec::write(out, tag, member); });
}

template <class T>
bool read_members(std::string_view in, T& message, std::size_t& budget_bytes) {
  bool valid = true;
  while (valid && !in.empty()) {
    wire::Field field;
    if (!wire::take_field(in, field)) return false;
    wire::detail::each_member(message, [&](std::size_t tag, auto& member) {
      if (tag == field.tag) valid = codec::read(field, member, budget_bytes);
    });
  }
  return valid;
}

}  // namespace codec

template <class T>
std::string encode_call(const T& message) {
  std::string out;
  codec::write_members(out, message);
  return out;
}

/// `message` must be default-constructed. Two bytes can stand for a list element of a kilobyte, so all elements
/// together may take 32 times the input, and at most 128 MiB.
template <class T>
bool decode_call(std::string_view in, T& message) {
  std::size_t budget_bytes = std::min(32 * in.size(), std::size_t{128} << 20);
  return codec::read_members(in, message, budget_bytes);
}

}  // namespace firn::replication
