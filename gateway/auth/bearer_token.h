#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "auth/credentials.h"
#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// The rest of an Authorization header that uses `scheme` ("Bearer", "Basic"), in any letter case.
std::optional<std::string_view> credentials_of_scheme(std::string_view authorization, std::string_view scheme);

/// "firn1.EXPIRY.KEY.MAC": the version, the expiry in Unix seconds, the access key in hexadecimal, and an HMAC-SHA256
/// of all that under a key derived from the secret. Nothing is stored, so every node that has the secret accepts it.
std::string make_bearer_token(const Credential& credential, UnixMs expiry);

/// Errc::unauthenticated for a token that is malformed, forged, expired or made with another secret.
Result<CredentialPtr> verify_bearer_token(const CredentialSource& credentials, std::string_view token, UnixMs now);

}  // namespace firn::gateway
