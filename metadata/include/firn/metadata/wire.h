#pragma once

#include <boost/pfr/core.hpp>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "firn/base/ids.h"

/// Plain structs in the protobuf wire format, without a schema file or field-by-field code.
///
/// A member's field number is its position, from 1: in a stored struct, only append members. Members may be integers,
/// bools, enums, ids, strings, uuids, pairs, structs, and optionals or vectors of these. Unknown fields are skipped,
/// and absent ones keep their default.
namespace firn::metadata::wire {

/// One field as it was read: `number` for a varint, otherwise `bytes`.
struct Field {
  std::uint64_t tag = 0;
  bool is_varint = false;
  std::uint64_t number = 0;
  std::string_view bytes;
};
void append_number(std::string& out, std::size_t tag, std::uint64_t number);
void append_bytes(std::string& out, std::size_t tag, std::string_view bytes);
/// Removes the first field from `in`. False if it is malformed, or neither a varint nor length-delimited.
bool take_field(std::string_view& in, Field& field);

template <class T>
std::string encode(const T& message);
template <class T>
bool decode(std::string_view in, T& message);

namespace detail {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

template <class T, class Visit>
void each_member(T& message, Visit visit) {
  std::size_t tag = 0;
  if constexpr (kIs<std::remove_const_t<T>, std::pair>) {
    visit(++tag, message.first);
    visit(++tag, message.second);
  } else {
    boost::pfr::for_each_field(message, [&](auto& member) { visit(++tag, member); });
  }
}

template <class T>
void write(std::string& out, std::size_t tag, const T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    append_number(out, tag, static_cast<std::uint64_t>(value));
  } else if constexpr (kIs<T, Id>) {
    append_number(out, tag, value.value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    append_bytes(out, tag, value);
  } else if constexpr (std::is_same_v<T, Uuid>) {
    append_bytes(out, tag, {reinterpret_cast<const char*>(value.bytes.data()), value.bytes.size()});
  } else if constexpr (kIs<T, std::optional>) {
    if (value) detail::write(out, tag, *value);
  } else if constexpr (kIs<T, std::vector>) {
    for (const auto& element : value) detail::write(out, tag, element);
  } else {
    append_bytes(out, tag, wire::encode(value));
  }
}

template <class T>
bool read(const Field& field, T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    value = static_cast<T>(field.number);
    return field.is_varint && static_cast<std::uint64_t>(value) == field.number;
  } else if constexpr (kIs<T, Id>) {
    return detail::read(field, value.value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = field.bytes;
    return !field.is_varint;
  } else if constexpr (std::is_same_v<T, Uuid>) {
    if (field.bytes.size() != value.bytes.size()) return false;
    std::memcpy(value.bytes.data(), field.bytes.data(), value.bytes.size());
    return true;
  } else if constexpr (kIs<T, std::optional>) {
    return detail::read(field, value.emplace());
  } else if constexpr (kIs<T, std::vector>) {
    return detail::read(field, value.emplace_back());
  } else {
    return !field.is_varint && wire::decode(field.bytes, value);
  }
}

}  // namespace detail

template <class T>
std::string encode(const T& message) {
  std::string out;
  detail::each_member(message, [&out](std::size_t tag, const auto& member) { detail::write(out, tag, member); });
  return out;
}

/// `message` must be default-constructed.
template <class T>
bool decode(std::string_view in, T& message) {
  bool valid = true;
  while (valid && !in.empty()) {
    Field field;
    if (!take_field(in, field)) return false;
    detail::each_member(message, [&](std::size_t tag, auto& member) {
      if (tag == field.tag) valid = detail::read(field, member);
    });
  }
  return valid;
}

}  // namespace firn::metadata::wire
