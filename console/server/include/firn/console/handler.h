#pragma once

#include <memory>
#include <string>
#include <vector>

#include "firn/gateway/console.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"
#include "firn/ldap/server.h"
#include "firn/metadata/client.h"

namespace firn::console {

struct OidcOptions {
  std::string provider;   ///< The issuer's URL. Empty: every provider of the default account.
  std::string client_id;  ///< Empty: the provider's first.
  std::string client_secret;
  std::vector<std::string> scopes;
  std::string role_arn;  ///< Empty: the provider's policy claim gives the rights.
};

struct Options {
  std::string version, region;
  OidcOptions oidc;
  ldap::Server* ldap = nullptr;  ///< Null unless LDAP is configured. Must outlive the handler.
  bool own_keys = false;         ///< Users manage their own keys without a policy that allows it.
};

/// The console's files and its routes below /console/v1/. The references must outlive the handler.
std::unique_ptr<gateway::ConsoleHandler> make_handler(metadata::Client& metadata, identity::Directory& directory,
                                                      identity::WebTokens& tokens, Options options);

}  // namespace firn::console
