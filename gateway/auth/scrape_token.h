#pragma once

#include <string_view>

#include "auth/credentials.h"
#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// Verifies an Authorization header with the bearer token of `mc admin prometheus generate`: a JWT with the issuer
/// "prometheus", an expiry and a long-term access key as its subject, signed by HS512 with that key's secret.
///
/// Errc::signature_does_not_match for a wrong secret or an unknown key. Errc::access_denied for any other defect.
Result<CallerCredential> verify_scrape_token(const CredentialSource& credentials, std::string_view authorization,
                                             UnixMs now);

}  // namespace firn::gateway
