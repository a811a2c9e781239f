#include "firn/gateway/service.h"
#include "auth/root_authorizer.h"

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
  if (!root_only_authorizer().allows(identity, action, resource)) return Errc::access_denied;
  return Unit{};
}

}  // namespace firn::gateway
