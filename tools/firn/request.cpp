#include "request.h"

#include <chrono>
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
  HttpClient::Options options{.ca_file = arguments.text("--ca-file")};
  if (const auto seconds = arguments.global_number("--timeout"); seconds != 0) {
    options.silence_max = options.duration_max = std::chrono::seconds(seconds);
  }
  return AdminClient(HttpClient(*std::move(endpoint), std::move(options)), *std::move(credential),
                     detect_terminal(arguments, environment));
}

Result<boost::json::object> call(const Arguments& arguments, const Environment& environment, const std::string& method,
                                 const std::string& path, AdminClient::Parameters parameters) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  return server->call(method, path, std::move(parameters));
}

std::string server_path(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).lexically_normal().string();
}

}  // namespace firn::cli
