#include "firn/gateway/service.h"

namespace firn::gateway {
namespace {

const std::string* first_value(const TextPairs& pairs, std::string_view name) {
  for (const auto& [key, value] : pairs) {
    if (key == name) return &value;
  }
  return nullptr;
}

}  // namespace

const std::string* ServiceRequest::parameter(std::string_view name) const { return first_value(parameters, name); }

const std::string* ServiceRequest::header(std::string_view lower_case_name) const {
  return first_value(headers, lower_case_name);
}

Result<> ServiceRequest::authorize(std::string_view action, const Resource& resource) const {
  if (access == nullptr) return Errc::access_denied;
  return access->check_policies(action, resource);
}

}  // namespace firn::gateway
