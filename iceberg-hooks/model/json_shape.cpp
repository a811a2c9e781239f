#include "firn/iceberg/json_shape.h"

#include <algorithm>
#include <array>

namespace firn::iceberg {
namespace {

constexpr auto kShapeNames = std::to_array<std::string_view>(
    {"a boolean", "a 32-bit integer", "a 64-bit integer", "a non-negative 64-bit integer", "a string", "an object",
     "a list of 32-bit integers", "a list of 64-bit integers", "a list of strings", "a list of objects",
     "a map of strings"});

bool has_shape(const json::value& value, Shape shape);

bool is_list_of(const json::value& value, Shape shape) {
  return value.is_array() &&
         std::ranges::all_of(value.get_array(), [shape](const json::value& item) { return has_shape(item, shape); });
}

bool has_shape(const json::value& value, Shape shape) {
  switch (shape) {
    case Shape::boolean:
      return value.is_bool();
    case Shape::int32:
      return value.is_int64() && std::in_range<std::int32_t>(value.get_int64());
    case Shape::int64:
      return value.is_int64();
    case Shape::count:
      return value.is_int64() && value.get_int64() >= 0;
    case Shape::string:
      return value.is_string();
    case Shape::object:
      return value.is_object();
    case Shape::int32_list:
      return is_list_of(value, Shape::int32);
    case Shape::int64_list:
      return is_list_of(value, Shape::int64);
    case Shape::string_list:
      return is_list_of(value, Shape::string);
    case Shape::object_list:
      return is_list_of(value, Shape::object);
    case Shape::string_map:
      return value.is_object() &&
             std::ranges::all_of(value.get_object(), [](const auto& entry) { return entry.value().is_string(); });
  }
  return false;
}

}  // namespace

Result<> check_shape(const json::object& object, std::string_view what, std::initializer_list<Member> members) {
  for (const Member& member : members) {
    const json::value* value = find_member(object, member.name);
    if (!value && member.required) return invalid("Invalid {}: {} is missing", what, member.name);
    if (value && !has_shape(*value, member.shape)) {
      return invalid("Invalid {}: {} must be {}", what, member.name,
                     kShapeNames[static_cast<std::size_t>(member.shape)]);
    }
  }
  return {};
}

std::int64_t number(const json::object& object, std::string_view name) { return object.at(name).as_int64(); }

std::optional<std::int64_t> optional_number(const json::object& object, std::string_view name) {
  const json::value* value = find_member(object, name);
  return value ? std::optional(value->as_int64()) : std::nullopt;
}

std::string_view text(const json::object& object, std::string_view name) { return object.at(name).as_string(); }

std::optional<std::string_view> optional_text(const json::object& object, std::string_view name) {
  const json::value* value = find_member(object, name);
  return value ? std::optional<std::string_view>(value->as_string()) : std::nullopt;
}

bool flag(const json::object& object, std::string_view name) {
  const json::value* value = find_member(object, name);
  return value && value->as_bool();
}

const json::array& items(const json::object& object, std::string_view name) {
  static const json::array kNone;
  const json::value* value = find_member(object, name);
  return value ? value->as_array() : kNone;
}

const json::object& child(const json::object& object, std::string_view name) {
  static const json::object kNone;
  const json::value* value = find_member(object, name);
  return value ? value->as_object() : kNone;
}

}  // namespace firn::iceberg
