#include "s3/request.h"

#include "firn/base/ascii.h"
#include "s3/header_value.h"

namespace firn::gateway {

const std::string* Query::find(std::string_view name) const {
  for (const Parameter& parameter : parameters_) {
    if (parameter.name == name) return &parameter.value;
  }
  return nullptr;
}

std::string_view Request::header(std::string_view name) const { return trimmed(gateway::header(*headers, name)); }

bool Request::has_header(std::string_view name) const { return find_header(*headers, name) != nullptr; }

}  // namespace firn::gateway
