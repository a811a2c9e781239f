#include "console_service.h"

#include "firn/base/log.h"
#include "firn/console/handler.h"
#include "firn/node/local_machine.h"
#include "firn/node/offline/access.h"

namespace firn::server {
namespace {

std::string listen_host(const config::Config& config, const config::Console& settings) {
  if (settings.where == config::Console::Host::all) return local_machine().all_addresses;
  return settings.where == config::Console::Host::as_s3 ? config.listen_host : settings.host;
}

console::Options handler_options(const config::Config& config, const config::Console& settings, ldap::Server* ldap) {
  return {.version = FIRN_VERSION,
          .region = config.region,
          .oidc = {.provider = settings.oidc_provider,
                   .client_id = settings.oidc_client_id,
                   .client_secret = settings.oidc_client_secret,
                   .scopes = settings.oidc_scopes,
                   .role_arn = settings.oidc_role},
          .ldap = ldap,
          .own_keys = settings.own_keys};
}

}  // namespace

config::Console with_openid_client(config::Console settings, const std::vector<config::OpenIdProvider>& openid) {
  for (const config::OpenIdProvider& each : openid) {
    if (!settings.oidc_provider.empty() || (each.client_secret.empty() && each.scopes.empty())) continue;
    settings.oidc_provider = each.url;
    settings.oidc_client_id = each.client_id;
    settings.oidc_client_secret = each.client_secret;
    settings.oidc_scopes = each.scopes;
  }
  return settings;
}

ConsoleService::ConsoleService(gateway::Server& gateway, Parts parts, const config::Config& config,
                               const config::Console& settings)
    : handler_(console::make_handler(parts.metadata, parts.directory, parts.tokens,
                                     handler_options(config, settings, parts.ldap))) {
  const gateway::ConsoleOptions options{.host = listen_host(config, settings),
                                        .port = settings.port,
                                        .url = settings.url,
                                        .s3_url = config.server_url,
                                        .path = settings.path};
  const auto port = gateway.serve_console(options, *handler_);
  if (!port) {
    log::error("the console is off, and S3 is not affected: cannot open port {} on {}: {}", options.port, options.host,
               port.error().detail);
    return;
  }
  const config::Config listener{.listen_host = options.host, .tls_certificate_path = config.tls_certificate_path};
  url_ = settings.url.empty() ? endpoint(listener, *port) : settings.url + settings.path;
}

ConsoleService::~ConsoleService() = default;

}  // namespace firn::server
