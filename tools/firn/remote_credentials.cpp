#include "remote_credentials.h"

#include <fmt/format.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "firn/base/try.h"
#include "firn/tls/tls_files.h"

namespace firn::cli {
namespace {

constexpr const char* kAccessKey = "FIRN_REMOTE_ACCESS_KEY";
constexpr const char* kSecretKey = "FIRN_REMOTE_SECRET_KEY";
constexpr const char* kSessionToken = "FIRN_REMOTE_SESSION_TOKEN";

Result<Credential> read_file(const std::string& file) {
  std::ifstream lines(file);
  if (!lines) return client_error(Errc::invalid_argument, "cannot read " + file);
  Credential credential;
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t equals = line.find('=');
    const std::string name = line.substr(0, equals);
    if (equals == std::string::npos || (name != kAccessKey && name != kSecretKey && name != kSessionToken)) {
      return client_error(Errc::invalid_argument, fmt::format("{}, line {}: expected {}=VALUE or {}=VALUE", file,
                                                              number, kAccessKey, kSecretKey));
    }
    std::string& key = name == kAccessKey ? credential.access_key : credential.secret_key;
    (name == kSessionToken ? credential.session_token : key) = line.substr(equals + 1);
  }
  return credential;
}

}  // namespace

Result<Credential> read_remote_credential(const std::string& file, const Environment& environment) {
  if (!file.empty()) return read_file(file);
  const auto variable = [&environment](const char* name) {
    const char* value = environment(name);
    return std::string(value == nullptr ? "" : value);
  };
  return Credential{variable(kAccessKey), variable(kSecretKey), variable(kSessionToken)};
}

std::string prompt_for(std::string_view label) {
  if (isatty(STDIN_FILENO) != 1) return {};
  const char* typed = getpass(fmt::format("{}: ", label).c_str());
  return typed == nullptr ? "" : typed;
}

Result<Credential> require_remote_keys(const std::string& file, const Environment& environment,
                                       std::string_view description) {
  TRY_LET(Credential given, read_remote_credential(file, environment));
  if (given.access_key.empty()) given.access_key = prompt_for("Access key of the other system");
  if (!given.access_key.empty() && given.secret_key.empty()) given.secret_key = prompt_for("Secret key");
  if (!given.access_key.empty() && !given.secret_key.empty()) return given;
  return client_error(Errc::invalid_argument, fmt::format("set {} and {} to {}", kAccessKey, kSecretKey, description));
}

Result<> add_authorities(const Arguments& arguments, boost::json::object& body, const char* option,
                         std::string_view member) {
  const std::string& file = arguments.text(option);
  if (file.empty()) return {};
  const auto trusted = read_tls_authorities({file, option});
  if (!trusted) return usage(trusted.error().detail);
  body[member] = *trusted;
  return {};
}

Result<boost::json::object> remote_store_body(const Arguments& arguments, const Environment& environment,
                                              std::string_view description) {
  boost::json::object body{{"url", arguments.text("--url")},
                           {"region", arguments.text("--region")},
                           {"role_arn", arguments.text(kRoleOption.name)},
                           {"proxy", arguments.text(kProxyOption.name)},
                           {"virtual_host", arguments.flag(kVirtualHostOption.name)}};
  if (arguments.text(kRoleOption.name).empty()) {
    TRY_LET(const Credential given,
            require_remote_keys(arguments.text("--credentials-file"), environment, description));
    body["access_key"] = given.access_key;
    body["secret_key"] = given.secret_key;
    body["session_token"] = given.session_token;
  }
  TRY(add_authorities(arguments, body));
  return body;
}

}  // namespace firn::cli
