#pragma once

#include <string>
#include <vector>

#include "firn/identity/directory.h"

/// Other systems that take part in authentication and authorisation. Threads: any io thread.
namespace firn::identity {

/// The contents of a verified OpenID Connect token.
struct WebIdentity {
  OidcProvider provider;
  std::string subject, audience;
  UnixMs expires_ms = 0;
  /// Claims that are text, numbers or lists of text, with one pair for each value. Nested names are joined by '.'.
  NameValues claims;
  /// Condition keys: "HOST/PATH:aud", ":sub" and the like as on AWS, and "jwt:NAME" as on MinIO.
  NameValues context;
  NameValues tags;       ///< The session tags in the claim https://aws.amazon.com/tags.
  UnixMs issued_ms = 0;  ///< 0 if the token does not say.
};

class WebTokens {
 public:
  virtual ~WebTokens() = default;
  /// Checks the signature, issuer, audience and times against the account's providers.
  /// Errc::invalid_identity_token, expired_token, identity_provider_unavailable.
  virtual Task<WebIdentity> verify(SnapshotPtr snapshot, std::string account, std::string token) = 0;
};

struct ExternalQuestion {
  PrincipalPtr principal;  ///< Null for an anonymous caller.
  std::string access_key, action, resource, bucket, name;
  NameValues context;
};

/// Is asked after the policies have allowed a request, except for the server's root.
class ExternalAuthorizer {
 public:
  virtual ~ExternalAuthorizer() = default;
  /// Errc::access_denied, or authorizer_unavailable without a decision.
  virtual Task<> confirm(ExternalQuestion question) = 0;
};

}  // namespace firn::identity
