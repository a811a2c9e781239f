#pragma once

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

/// Reads JSON from outside without exceptions. A user of this header links Boost::json.
namespace firn {

/// Null if `text` is not JSON, or is nested deeper than the options allow: 32 levels by default.
inline boost::json::value parse_json(std::string_view text, const boost::json::parse_options& options = {}) {
  boost::system::error_code ignored;
  return boost::json::parse(text, ignored, {}, options);
}

/// A parameter that accepts an object or any value. A value that is not an object has no members.
struct JsonMembers {
  // NOLINTBEGIN(google-explicit-constructor)
  JsonMembers(const boost::json::object& given) : object(&given) {}
  JsonMembers(const boost::json::value& given) : object(given.if_object()) {}
  // NOLINTEND(google-explicit-constructor)

  const boost::json::object* object;
};

// These find nothing if the member is absent, is null or has another type. Their results point into the document.

inline const boost::json::value* find_member(JsonMembers members, std::string_view name) {
  const boost::json::value* value = members.object ? members.object->if_contains(name) : nullptr;
  return value && !value->is_null() ? value : nullptr;
}

inline std::optional<std::string_view> find_string(JsonMembers members, std::string_view name) {
  const boost::json::value* value = find_member(members, name);
  return value && value->is_string() ? std::optional<std::string_view>(value->get_string()) : std::nullopt;
}

inline std::optional<bool> find_boolean(JsonMembers members, std::string_view name) {
  const boost::json::value* value = find_member(members, name);
  return value && value->is_bool() ? std::optional(value->get_bool()) : std::nullopt;
}

/// Also nothing for a number that T cannot hold, or that is written with a fraction or an exponent.
template <std::integral T>
std::optional<T> find_integer(JsonMembers members, std::string_view name) {
  const boost::json::value* value = find_member(members, name);
  if (value && value->is_int64() && std::in_range<T>(value->get_int64())) return static_cast<T>(value->get_int64());
  if (value && value->is_uint64() && std::in_range<T>(value->get_uint64())) return static_cast<T>(value->get_uint64());
  return std::nullopt;
}

inline const boost::json::array* find_array(JsonMembers members, std::string_view name) {
  const boost::json::value* value = find_member(members, name);
  return value ? value->if_array() : nullptr;
}

inline const boost::json::object* find_nested(JsonMembers members, std::string_view name) {
  const boost::json::value* value = find_member(members, name);
  return value ? value->if_object() : nullptr;
}

// The same with a default: empty, false or 0.

inline std::string_view text_in(JsonMembers members, std::string_view name) {
  return find_string(members, name).value_or("");
}

inline bool flag_in(JsonMembers members, std::string_view name) { return find_boolean(members, name).value_or(false); }

inline std::uint64_t number_in(JsonMembers members, std::string_view name) {
  return find_integer<std::uint64_t>(members, name).value_or(0);
}

inline const boost::json::array& rows_in(JsonMembers members, std::string_view name) {
  static const boost::json::array kNone;
  const boost::json::array* rows = find_array(members, name);
  return rows ? *rows : kNone;
}

}  // namespace firn
