#include "json_fields.h"

#include "text.h"

namespace firn::cli {

std::string text_at(const boost::json::object& object, std::string_view name) {
  return printable(std::string(text_in(object, name)));
}

boost::json::object object_at(const boost::json::object& object, std::string_view name) {
  const boost::json::object* found = find_nested(object, name);
  return found != nullptr ? *found : boost::json::object();
}

boost::json::array array_at(const boost::json::object& object, std::string_view name) { return rows_in(object, name); }

boost::json::object find_row(const boost::json::object& object, std::string_view name, std::string_view field,
                             std::uint64_t number) {
  for (const auto& row : array_at(object, name)) {
    if (row.is_object() && number_in(row.as_object(), field) == number) return row.as_object();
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
