#include "access.h"

#include <string_view>
#include <utility>
#include <variant>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/config/services.h"
#include "firn/node/offline/access.h"
#include "identity_commands.h"

namespace firn::cli {
namespace {

std::string value_of(const Environment& environment, std::string_view name) {
  const char* value = environment(std::string(name).c_str());
  return value == nullptr ? std::string() : std::string(value);
}

Result<config::Config> load_settings(const AccessFlags& flags, const Environment& environment,
                                     config::Services& services) {
  // Only the server decides whether a well-known credential is acceptable.
  std::vector<std::string> words{"firnd", "--allow-default-credentials"};
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {flag, value});
  };
  add("--data", flags.data);
  add("--config", flags.config);
  const auto add_list = [&words](const char* flag, const std::vector<std::string>& values) {
    if (!values.empty()) words.emplace_back(flag);
    words.insert(words.end(), values.begin(), values.end());
  };
  add_list("--drives", flags.drives);
  add_list("--metadata-drives", flags.metadata_drives);
  add_list("--nodes", flags.nodes);
  if (flags.node_id != 0) add("--node-id", std::to_string(flags.node_id));
  if (flags.metadata_groups != 0) add("--metadata-groups", std::to_string(flags.metadata_groups));
  std::vector<const char*> arguments;
  for (const auto& word : words) arguments.push_back(word.c_str());
  auto loaded = config::load(static_cast<int>(arguments.size()), arguments.data(), environment, {}, services);
  if (!loaded) return std::move(loaded).error();
  return std::get<config::Config>(*std::move(loaded));
}

}  // namespace

AccessFlags access_flags(const Arguments& arguments) {
  return {.endpoint = arguments.text("--endpoint"),
          .data = arguments.text("--data"),
          .drives = arguments.list("--drives"),
          .metadata_drives = arguments.list("--metadata-drives"),
          .config = arguments.text("--config")};
}

Result<config::Config> server_config(const AccessFlags& flags, const Environment& environment) {
  config::Services unused;
  TRY_LET(config::Config server, load_settings(flags, environment, unused));
  // This needs DNS lookups. If it fails, the server may still be at the default address.
  const bool asked = !flags.endpoint.empty() || !value_of(environment, "FIRN_ENDPOINT").empty();
  if (!asked) (void)server::settle_own_node(server);
  return server;
}

Result<config::Backup> backup_settings(const AccessFlags& flags, const Environment& environment) {
  config::Services services;
  TRY(load_settings(flags, environment, services));
  return services.backup;
}

Result<Endpoint> find_endpoint(const AccessFlags& flags, const config::Config& server, const Environment& environment) {
  std::string url = flags.endpoint;
  if (url.empty()) url = value_of(environment, "FIRN_ENDPOINT");
  if (url.empty()) url = server::endpoint(server, server.listen_port);
  return parse_endpoint(url);
}

Result<Credential> find_credential(const config::Config& server, const Environment& environment) {
  if (server.root) return Credential{server.root->user, server.root->password};
  for (const auto& drive : server.drives) {
    if (auto pair = server::read_root_file(server::root_file(drive))) {
      return Credential{std::move(pair->user), std::move(pair->password)};
    }
  }
  Credential pair{value_of(environment, "AWS_ACCESS_KEY_ID"), value_of(environment, "AWS_SECRET_ACCESS_KEY")};
  // Beside a long-term key, the variable is left over from another system.
  if (pair.access_key.starts_with("ASIA")) pair.session_token = value_of(environment, "AWS_SESSION_TOKEN");
  if (!pair.access_key.empty() && !pair.secret_key.empty()) return pair;
  const std::string looked_at =
      server.drives.empty() ? "" : " (" + server::root_file(server.drives.front()).string() + " is not readable)";
  return client_error(
      Errc::invalid_argument,
      "no credential found: set FIRN_ROOT_USER and FIRN_ROOT_PASSWORD, or specify the server's drives with "
      "--data or --drives" +
          looked_at);
}

Result<Credential> obtain_credential(const config::Config& server, const Environment& environment,
                                     const HttpClient& http) {
  Result<Credential> found = find_credential(server, environment);
  const std::string file = value_of(environment, "AWS_WEB_IDENTITY_TOKEN_FILE");
  if (found || file.empty()) return found;
  TRY_LET(const std::string text, read_request_text(file));
  const std::string name = value_of(environment, "AWS_ROLE_SESSION_NAME");
  return exchange_web_token(http, {.token = std::string(trimmed(text, kWhiteSpace)),
                                   .role_arn = value_of(environment, "AWS_ROLE_ARN"),
                                   .session_name = name.empty() ? "firn" : name});
}

Result<config::Config> offline_config(const AccessFlags& flags, const Environment& environment) {
  if (flags.data.empty() && flags.drives.empty() && flags.config.empty()) {
    return client_error(Errc::invalid_argument, "this offline command requires --drives, --data or --config");
  }
  auto server = server_config(flags, environment);
  if (!server || !server->drives.empty()) return server;
  // A list of URLs names the drives of every node.
  if (auto resolved = server::settle_own_node(*server); !resolved) return std::move(resolved).error();
  return server;
}

}  // namespace firn::cli
