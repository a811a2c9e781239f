#include "json_fields.h"

#include "text.h"

namespace firn::cli {

std::uint64_t number_at(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->as_uint64();
  return value->is_int64() && value->as_int64() > 0 ? static_cast<std::uint64_t>(value->as_int64()) : 0;
}

bool flag_at(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value != nullptr && value->is_bool() && value->as_bool();
}

std::string text_at(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value != nullptr && value->is_string() ? printable(std::string(value->as_string())) : std::string();
}

boost::json::object object_at(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value != nullptr && value->is_object() ? value->as_object() : boost::json::object();
}

boost::json::array array_at(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value != nullptr && value->is_array() ? value->as_array() : boost::json::array();
}

boost::json::object find_row(const boost::json::object& object, std::string_view name, std::string_view field,
                             std::uint64_t number) {
  for (const auto& row : array_at(object, name)) {
    if (row.is_object() && number_at(row.as_object(), field) == number) return row.as_object();
  }
  return {};
}

std::string format_numbers(const boost::json::array& values) {
  std::string text;
  for (const auto& value : values) {
    if (!text.empty()) text += ", ";
    text += std::to_string(value.to_number<std::uint64_t>());
  }
  return text;
}

}  // namespace firn::cli
