#pragma once

#include <string_view>

#include "firn/base/ascii.h"
#include "s3/request.h"

namespace firn::gateway {

/// The first header of that name, or null. With a request's few headers, a scan is faster than Beast's tree.
inline const Fields::value_type* find_header(const Fields& headers, std::string_view name) {
  for (const Fields::value_type& field : headers) {
    if (equal_ignoring_case(field.name_string(), name)) return &field;
  }
  return nullptr;
}

/// The value of the first header of that name, as it is; empty if absent.
inline std::string_view header(const Fields& headers, std::string_view name) {
  const Fields::value_type* const found = find_header(headers, name);
  return found == nullptr ? std::string_view() : std::string_view(found->value());
}

}  // namespace firn::gateway
