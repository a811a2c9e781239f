#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/json_reader.h"

namespace firn::server {

/// Reads the fields of one object. `failure` names the first one that is missing or invalid.
class JsonFields {
 public:
  explicit JsonFields(const boost::json::object& object) : object_(object) {}

  std::uint64_t number(std::string_view name, std::uint64_t most) {
    const auto value = find_integer<std::uint64_t>(object_, name);
    return required(name, value <= most ? value : std::nullopt);
  }
  bool flag(std::string_view name) { return required(name, find_boolean(object_, name)); }
  std::string text(std::string_view name) { return std::string(required(name, find_string(object_, name))); }
  Uuid uuid(std::string_view name) {
    Uuid uuid;
    if (const auto spelled = text(name); !spelled.empty() && !parse(spelled, uuid)) fail(name);
    return uuid;
  }
  const boost::json::array& array(std::string_view name) {
    if (find_array(object_, name) == nullptr) fail(name);
    return rows_in(object_, name);
  }
  bool has(std::string_view name) const { return object_.contains(name); }
  void fail(std::string_view name) {
    if (!failure_) failure_ = name;
  }
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  template <class T>
  T required(std::string_view name, std::optional<T> value) {
    if (!value.has_value()) fail(name);
    return value.value_or(T());
  }

  const boost::json::object& object_;
  std::optional<std::string> failure_;
};

/// Calls `read` with the fields of each object in an array.
template <class Read>
void read_objects(JsonFields& fields, const char* name, std::size_t count_max, Read read) {
  const boost::json::array& rows = fields.array(name);
  if (rows.size() > count_max) return fields.fail(name);
  for (const auto& each : rows) {
    if (!each.is_object()) return fields.fail(name);
    JsonFields row(each.as_object());
    read(row);
    if (row.failure()) return fields.fail(name);
  }
}

}  // namespace firn::server
