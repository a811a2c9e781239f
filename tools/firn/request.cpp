#include "request.h"

#include <filesystem>
#include <utility>

#include "access.h"

namespace firn::cli {

Result<AdminClient> connect(const Arguments& arguments, const Environment& environment) {
  const AccessFlags flags = access_flags(arguments);
  const auto server = server_config(flags, environment);
  if (!server) return server.error();
  auto endpoint = find_endpoint(flags, *server, environment);
  if (!endpoint) return std::move(endpoint).error();
  auto credential = find_credential(*server, environment);
  if (!credential) return std::move(credential).error();
  return AdminClient(HttpClient(*std::move(endpoint), {.ca_file = arguments.text("--ca-file")}),
                     *std::move(credential));
}

Result<boost::json::object> call(const Arguments& arguments, const Environment& environment, const std::string& method,
                                 const std::string& path, AdminClient::Parameters parameters) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  return server->call(method, path, std::move(parameters));
}

Result<boost::json::object> run_job(const Arguments& arguments, const Environment& environment, const std::string& name,
                                    AdminClient::Parameters parameters) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  return server->run_job(name, std::move(parameters));
}

std::string server_path(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).lexically_normal().string();
}

}  // namespace firn::cli
