#include "openid_settings.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "firn/config/quantities.h"
#include "text.h"

namespace firn::config {
namespace {

constexpr std::string_view kOpenIdUrlVariable = "MINIO_IDENTITY_OPENID_CONFIG_URL";

OpenIdProvider read_openid_provider(const std::string& suffix, Variables& variables) {
  const auto text = [&](const std::string& name) { return variables.text("MINIO_IDENTITY_OPENID_" + name + suffix); };
  OpenIdProvider provider{.config_url = text("CONFIG_URL"),
                          .url = {},
                          .client_id = text("CLIENT_ID"),
                          .client_secret = text("CLIENT_SECRET"),
                          .claim = text("CLAIM_NAME"),
                          .role_policies = split_at(text("ROLE_POLICY"), ", "),
                          .scopes = split_at(text("SCOPES"), ", ")};
  provider.claim = text("CLAIM_PREFIX") + (provider.claim.empty() ? "policy" : provider.claim);
  provider.url =
      provider.config_url.substr(0, std::min(provider.config_url.find("/.well-known/"), provider.config_url.find('?')));
  if (parse_boolean(text("ENABLE")) == false) provider.config_url.clear();
  return provider;
}

}  // namespace

std::vector<OpenIdProvider> read_openid_providers(std::vector<std::string> names, Variables& variables,
                                                  Warnings& warnings) {
  for (const auto& [name, value] : variables.from_file()) names.push_back(name);
  std::vector<OpenIdProvider> providers;
  for (const std::string& name : std::set(names.begin(), names.end())) {
    if (!name.starts_with(kOpenIdUrlVariable)) continue;
    OpenIdProvider provider = read_openid_provider(name.substr(kOpenIdUrlVariable.size()), variables);
    const std::string& url = provider.config_url;
    if (url.empty()) continue;
    const auto is_same_client = [&provider](const OpenIdProvider& other) {
      return other.url == provider.url && other.client_id == provider.client_id;
    };
    if (!url.starts_with("https://") && !url.starts_with("http://")) {
      warnings.push_back(name + " is ignored: it must begin with https:// or http://");
    } else if (provider.client_id.empty()) {
      warnings.push_back(name + " is ignored: the client id is missing");
    } else if (std::ranges::any_of(providers, is_same_client)) {
      warnings.push_back(name + " is ignored: another set of variables has the same URL and client id");
    } else {
      providers.push_back(std::move(provider));
    }
  }
  return providers;
}

}  // namespace firn::config
