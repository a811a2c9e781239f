#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/identity/model.h"

// OpenID Connect's authorisation code flow with PKCE (RFC 7636), as a client. Threads: any io thread.
namespace firn::federation {

struct Endpoints {
  std::string authorization, token;
  bool takes_basic_secret = true;  ///< Otherwise a client's secret goes into the form.
};

/// One sign-in of one client.
struct CodeFlow {
  std::string client_id, client_secret;
  std::string redirect_uri;
  std::string scope;
  std::string state, nonce, code_verifier;
};

/// The provider's URL with its scheme, which is https if it has none, and without a trailing slash.
std::string issuer_url(std::string_view url);

/// Errc::identity_provider_unavailable, also if the provider has no endpoints for this flow.
Task<Endpoints> discover_endpoints(identity::OidcProvider provider);

/// The address to which the browser is sent.
std::string authorization_url(const Endpoints& endpoints, const CodeFlow& flow);

/// Returns the ID token, which is not verified yet. Errc::invalid_identity_token if the provider rejects the code or
/// the client; identity_provider_unavailable.
Task<std::string> redeem_code(identity::OidcProvider provider, Endpoints endpoints, CodeFlow flow, std::string code);

}  // namespace firn::federation
