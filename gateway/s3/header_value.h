#pragma once

#include <string_view>

#include "s3/request.h"

namespace firn::gateway {

/// The value of the first header of that name, as it is; empty if absent.
inline std::string_view header(const Fields& headers, std::string_view name) {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string_view() : std::string_view(found->value());
}

}  // namespace firn::gateway
