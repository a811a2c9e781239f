#include "http/admin_endpoint.h"

#include <string>
#include <utility>

#include "firn/policy/scoped_actions.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kPrefix = "/firn/admin/v1/";
constexpr std::string_view kOwnName = "firn";  // No bucket's: objects::check_bucket_name.

}  // namespace

bool names_administration(const Request& request) {
  // Below a bucket that the host names, it is an object's key.
  return request.raw_path.starts_with(kPrefix) && request.bucket == kOwnName;
}

AdminRequest startup_request(std::string_view method, const Request& request) {
  AdminRequest asked{.method = std::string(method), .path = std::string(request.raw_path.substr(kPrefix.size()))};
  for (const auto& parameter : request.query.parameters())
    asked.parameters.emplace_back(parameter.name, parameter.value);
  return asked;
}

Mount AdminService::mount() {
  return {.prefix = std::string(kPrefix.substr(0, kPrefix.size() - 1)),
          .authentication = Authentication::s3_header,
          .service = this};
}

Result<ServiceRoute> AdminService::route(const ServiceRequest& request) const {
  const std::string path = request.raw_path.substr(1);
  const std::string_view action = handler_.action(request.method, path);
  return ServiceRoute{.operation = "Admin",
                      .action = action,
                      .name = path,
                      .body_bytes_max = kAdminBodyBytesMax,
                      .names_prefix = policy::find_scoped_action(action) != nullptr};
}

Task<ServiceResponse> AdminService::handle(const ServiceRequest& request, const ServiceRoute& route) {
  AdminRequest asked{.method = request.method,
                     .path = route.name,
                     .parameters = request.parameters,
                     .body = request.body,
                     .identity = request.identity,
                     .access = request.access};
  CO_TRY_LET(AdminReply reply, co_await handler_.handle(std::move(asked)));
  ServiceResponse response{.status = reply.status, .headers = {}, .body = std::move(reply.json)};
  response.headers.emplace_back("Content-Type", "application/json");
  co_return response;
}

}  // namespace firn::gateway
