#pragma once

#include <memory>
#include <string>
#include <vector>

#include "firn/config/config.h"
#include "firn/config/console.h"
#include "firn/config/openid.h"
#include "firn/gateway/server.h"
#include "firn/ldap/server.h"
#include "firn/metadata/client.h"

namespace firn::server {

/// The web console of a running server. Must outlive the gateway's requests.
///
/// Threads: the main thread.
class ConsoleService {
 public:
  /// Once the gateway serves. If the port cannot be opened, that is logged and S3 goes on.
  struct Parts {
    metadata::Client& metadata;
    identity::Directory& directory;
    identity::WebTokens& tokens;
    ldap::Server* ldap;
  };
  ConsoleService(gateway::Server& gateway, Parts parts, const config::Config& config, const config::Console& settings);
  ~ConsoleService();

  /// For the banner. Empty if the port could not be opened.
  const std::string& url() const { return url_; }

 private:
  std::unique_ptr<gateway::ConsoleHandler> handler_;
  std::string url_;
};

/// Without OIDC settings of its own, the console signs in as the first client of MinIO's variables that needs any.
config::Console with_openid_client(config::Console settings, const std::vector<config::OpenIdProvider>& openid);

}  // namespace firn::server
