#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/refusal_log.h"
#include "firn/console/handler.h"
#include "firn/federation/code_flow.h"

namespace firn::console {

/// Signs a browser in at an OpenID Connect provider. The server stores nothing between the two steps: a cookie holds a
/// random secret, from which the state, the nonce and the PKCE verifier follow. So any node can take the callback.
///
/// Threads: the console's io thread. Memory: the endpoints of each provider.
class OidcSignIn {
 public:
  OidcSignIn(identity::Directory& directory, identity::WebTokens& tokens, OidcOptions options)
      : directory_(directory), tokens_(tokens), options_(std::move(options)) {}

  /// The providers that the sign-in page offers.
  Task<std::vector<identity::OidcProvider>> providers();
  /// Both redirect the browser, after a failure to /?sign_in_error=CODE.
  Task<gateway::ServiceResponse> start(gateway::ConsoleRequest& request);
  Task<gateway::ServiceResponse> finish(gateway::ConsoleRequest& request);

 private:
  struct Discovered {
    Result<federation::Endpoints> endpoints;
    std::chrono::steady_clock::time_point valid_until;
  };

  Task<identity::OidcProvider> find_provider(const gateway::ConsoleRequest& request, std::string id);
  Task<federation::Endpoints> endpoints_of(identity::OidcProvider provider);
  federation::CodeFlow flow_of(const gateway::ConsoleRequest& request, const identity::OidcProvider& provider,
                               std::string_view secret) const;
  Task<std::string> begin_flow(gateway::ConsoleRequest& request);
  Task<> complete_flow(gateway::ConsoleRequest& request);
  gateway::ServiceResponse failure_response(const gateway::ConsoleRequest& request, const Error& failure);

  identity::Directory& directory_;
  identity::WebTokens& tokens_;
  const OidcOptions options_;
  std::map<std::string, Discovered> discovered_;  // By URL.
  std::multiset<std::string> under_way_;          // The addresses of the sign-ins.
  RefusalLog failures_;
};

}  // namespace firn::console
