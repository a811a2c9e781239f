#include "console_settings.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "nodes.h"
#include "text.h"

namespace firn::config {
namespace {

/// "HOST:PORT", "[::1]:PORT", ":PORT" or "PORT".
std::optional<Console> parse_address(const std::string& text) {
  const auto colon = text.rfind(':');
  const bool is_bare = colon == std::string::npos;
  Console console{.where = is_bare ? Console::Host::as_s3 : Console::Host::named};
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + (is_bare ? 0 : colon + 1), end, console.port);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
  if (is_bare) return console;
  std::string& host = console.host = text.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  if (host.empty() || host == "*") console.where = Console::Host::all;
  return console;
}

/// A base path must not resemble the console's own first segments, or it is ambiguous whether a proxy stripped it.
bool is_base_path(const std::string& path) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._~-").find(static_cast<char>(c)) != std::string::npos;
  };
  const std::string whole = path + '/';
  const auto has = [&whole](std::string_view part) { return whole.find(part) != std::string::npos; };
  return std::ranges::all_of(path, is_plain) && !has("//") && !has("/./") && !has("/../") &&
         !whole.starts_with("/api/") && !whole.starts_with("/assets/") && !whole.starts_with("/console/v1/");
}

void take_public_url(const Values& values, Console& console, Warnings& warnings) {
  std::string url = text_of(values, Key::console_url);
  if (url.ends_with('/')) url.pop_back();
  if (url.empty()) return;
  const std::size_t path_at = std::min(url.find('/', url.find("//") + 2), url.size());
  const std::string origin = lower_case(url.substr(0, path_at)), path = url.substr(path_at);
  if (is_server_url(origin) && is_base_path(path)) {
    console.url = origin;
    console.path = path;
    return;
  }
  warnings.push_back(name_of(values, Key::console_url) +
                     " is ignored: write http[s]://HOST[:PORT][/PATH], with a plain path other than /api and /assets");
}

Result<> take_oidc(const Values& values, Console& console) {
  console.oidc_provider = text_of(values, Key::console_oidc_provider);
  console.oidc_client_id = text_of(values, Key::console_oidc_client_id);
  console.oidc_client_secret = text_of(values, Key::console_oidc_client_secret);
  console.oidc_scopes = words_of(values, Key::console_oidc_scopes);
  console.oidc_role = text_of(values, Key::console_oidc_role);
  if (!console.oidc_client_secret.empty() && console.oidc_provider.empty()) {
    return bad_value(values, Key::console_oidc_client_secret,
                     "set --console-oidc-provider too, so that no other provider receives the secret");
  }
  const std::string& role = console.oidc_role;
  if (!role.empty() && (!role.starts_with("arn:aws:iam::") || role.find(":role/") == std::string::npos)) {
    return bad_value(values, Key::console_oidc_role, "write arn:aws:iam::ACCOUNT:role/NAME");
  }
  return {};
}

}  // namespace

bool has_console_path(const Values& values) {
  Console console;
  Warnings ignored;
  take_public_url(values, console, ignored);
  return !console.path.empty();
}

Result<std::optional<Console>> understand_console(const Values& values, Warnings& warnings) {
  std::optional<Console> console;
  const auto address = text_of(values, Key::console_address);
  if (address.empty() || lower_case(address) == "off") return console;
  const auto enabled = parse_boolean(text_of(values, Key::console));
  if (!enabled) warnings.push_back("the console is off: " + name_of(values, Key::console) + " is neither on nor off");
  if (enabled != true) return console;
  console = parse_address(address);
  if (!console) {
    warnings.push_back("the console is off: " + name_of(values, Key::console_address) + " is not [HOST:]PORT");
    return console;
  }
  take_public_url(values, *console, warnings);
  TRY(take_oidc(values, *console));
  TRY_LET(console->own_keys, boolean_of(values, Key::console_own_keys));
  return console;
}

}  // namespace firn::config
