#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "firn/base/runtime.h"
#include "firn/identity/external.h"

namespace firn::federation {

/// Verifies OpenID Connect tokens. It contacts only the issuers that are providers of the default account.
std::unique_ptr<identity::WebTokens> make_web_tokens(const Clock& clock);

/// Whether a JWK set has a key that can verify a token.
bool has_usable_key(std::string_view key_set);

struct OpaOptions {
  std::string url;  ///< The decision endpoint, such as http://localhost:8181/v1/data/firn/allow.
  std::string token, ca_pem;
};

/// Asks Open Policy Agent. Errc::invalid_argument for an invalid URL. Destroy it after the runtime has stopped.
Result<std::unique_ptr<identity::ExternalAuthorizer>> make_opa(Runtime& runtime, OpaOptions options);

}  // namespace firn::federation
