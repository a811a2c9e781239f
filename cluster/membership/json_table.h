#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/ids.h"

/// Encodes and decodes a struct as a JSON object by one table of its fields, so that both directions agree.
namespace firn::server::json_table {

/// Converts a value. `read` returns false if the JSON is invalid. Specialise it for further types.
template <class T>
struct Codec;

template <std::unsigned_integral T>
struct Codec<T> {
  static boost::json::value write(T number) { return std::uint64_t{number}; }
  static bool read(const boost::json::value& value, T& number) {
    boost::system::error_code failure;
    number = value.to_number<T>(failure);
    return !failure;
  }
};

template <>
struct Codec<bool> {
  static boost::json::value write(bool flag) { return flag; }
  static bool read(const boost::json::value& value, bool& flag) {
    flag = value.is_bool() && value.get_bool();
    return value.is_bool();
  }
};

template <>
struct Codec<std::string> {
  static boost::json::value write(const std::string& text) { return boost::json::string_view(text); }
  static bool read(const boost::json::value& value, std::string& text) {
    if (value.is_string()) text = value.get_string();
    return value.is_string();
  }
};

/// The zero UUID is the empty string.
template <>
struct Codec<Uuid> {
  static boost::json::value write(const Uuid& uuid) {
    return Codec<std::string>::write(uuid == Uuid{} ? "" : to_string(uuid));
  }
  static bool read(const boost::json::value& value, Uuid& uuid) {
    std::string text;
    return Codec<std::string>::read(value, text) && (text.empty() || parse(text, uuid));
  }
};

/// An id that wraps a number.
template <class Id>
  requires std::unsigned_integral<decltype(Id::value)>
struct Codec<Id> {
  static boost::json::value write(Id id) { return std::uint64_t{id.value}; }
  static bool read(const boost::json::value& value, Id& id) {
    return Codec<decltype(Id::value)>::read(value, id.value);
  }
};

template <class T>
struct Codec<std::vector<T>> {
  static boost::json::value write(const std::vector<T>& items) {
    boost::json::array array;
    for (const T& item : items) array.push_back(Codec<T>::write(item));
    return array;
  }
  static bool read(const boost::json::value& value, std::vector<T>& items) {
    if (!value.is_array()) return false;
    for (const boost::json::value& each : value.get_array()) {
      if (!Codec<T>::read(each, items.emplace_back())) return false;
    }
    return true;
  }
};

/// For a field that is sent only if it has a value.
template <class T>
struct Codec<std::optional<T>> {
  static boost::json::value write(const std::optional<T>& item) { return Codec<T>::write(item.value_or(T())); }
  static bool read(const boost::json::value& value, std::optional<T>& item) {
    return Codec<T>::read(value, item.emplace());
  }
};

enum class Presence : std::uint8_t {
  required,  ///< Always sent. A message without it is invalid.
  optional,  ///< Always sent, but earlier releases lack it.
  if_set,    ///< Left out while it has its type's zero value.
};

template <class Owner>
struct Field {
  const char* name;
  bool is_required;
  boost::json::value (*write)(const Owner&);
  bool (*read)(const boost::json::value&, Owner&);
  /// Null if the field is always sent. For a required field, it may depend only on earlier rows.
  bool (*is_sent)(const Owner&) = nullptr;

  constexpr Field only_if(bool (*condition)(const Owner&)) const { return {name, is_required, write, read, condition}; }
};

template <class Pointer>
struct MemberOf;
template <class Class, class T>
struct MemberOf<T Class::*> {
  using Owner = Class;
  using Value = T;
};

template <auto kMember, class Converter = Codec<typename MemberOf<decltype(kMember)>::Value>>
constexpr auto field(const char* name, Presence presence) {
  using Owner = typename MemberOf<decltype(kMember)>::Owner;
  using Value = typename MemberOf<decltype(kMember)>::Value;
  const Field<Owner> row{
      .name = name,
      .is_required = presence == Presence::required,
      .write = [](const Owner& owner) { return Converter::write(owner.*kMember); },
      .read = [](const boost::json::value& value, Owner& owner) { return Converter::read(value, owner.*kMember); }};
  if (presence != Presence::if_set) return row;
  return row.only_if([](const Owner& owner) { return owner.*kMember != Value(); });
}

template <class Owner, std::size_t kRows>
void write_fields(const Field<Owner> (&table)[kRows], const Owner& owner, boost::json::object& object) {
  for (const Field<Owner>& row : table) {
    if (row.is_sent == nullptr || row.is_sent(owner)) object[row.name] = row.write(owner);
  }
}

/// Returns the name of the first field that is missing or invalid. Unknown fields are skipped.
template <class Owner, std::size_t kRows>
std::optional<std::string> read_fields(const Field<Owner> (&table)[kRows], const boost::json::object& object,
                                       Owner& owner) {
  for (const Field<Owner>& row : table) {
    const boost::json::value* const value = object.if_contains(row.name);
    const bool is_needed = row.is_required && (row.is_sent == nullptr || row.is_sent(owner));
    if (value == nullptr ? is_needed : !row.read(*value, owner)) return row.name;
  }
  return std::nullopt;
}

}  // namespace firn::server::json_table
