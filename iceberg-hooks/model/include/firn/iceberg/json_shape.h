#pragma once

#include <fmt/core.h>

#include <boost/json/value.hpp>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/base/result.h"

/// Type checks for JSON objects from outside, and accessors for the members that passed them.
/// A member whose value is null counts as absent.
namespace firn::iceberg {

namespace json = boost::json;

enum class Shape : std::uint8_t {
  boolean,
  int32,
  int64,
  count,  ///< An int64 that is not negative.
  string,
  object,
  int32_list,
  int64_list,
  string_list,
  object_list,
  string_map,
};

struct Member {
  std::string_view name;
  Shape shape;
  bool required = true;
};
inline constexpr bool kOptional = false;

/// Checks the listed members and ignores all others. `what` names the object in the error message.
Result<> check_shape(const json::object& object, std::string_view what, std::initializer_list<Member> members);

/// Errc::invalid_argument, with a message for the client.
template <class... Args>
Error invalid(fmt::format_string<Args...> format, Args&&... args) {
  return client_error(Errc::invalid_argument, fmt::format(format, std::forward<Args>(args)...));
}

// The member's shape must have been checked. These throw on another type: a list that read as empty could lose files.
std::int64_t number(const json::object& object, std::string_view name);
std::optional<std::int64_t> optional_number(const json::object& object, std::string_view name);
std::string_view text(const json::object& object, std::string_view name);
std::optional<std::string_view> optional_text(const json::object& object, std::string_view name);
/// False if absent.
bool flag(const json::object& object, std::string_view name);
/// Empty if absent.
const json::array& items(const json::object& object, std::string_view name);
/// Empty if absent.
const json::object& child(const json::object& object, std::string_view name);

}  // namespace firn::iceberg
