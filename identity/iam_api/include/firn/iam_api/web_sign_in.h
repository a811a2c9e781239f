#pragma once

#include <string>

#include "firn/gateway/authorizer.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"
#include "firn/ldap/server.h"

namespace firn::iam_api {

struct WebSignIn {
  std::string token;
  std::string role_arn;  ///< Empty: the provider's policy claim gives the rights.
  std::string session_name;
  UnixMs now = 0;
};

/// AssumeRoleWithWebIdentity for a caller inside the server. `access` is that of an anonymous request. A role's session
/// lasts as long as the role allows.
Task<identity::TemporaryCredentials> sign_in_with_web_token(identity::Directory& directory, identity::WebTokens& tokens,
                                                            gateway::Access& access, WebSignIn sign_in);

/// The checks of AssumeRoleWithLDAPIdentity. Returns the session without times. `server` may be null.
Task<identity::Session> sign_in_with_password(ldap::Server* server, identity::Directory& directory,
                                              gateway::Access& access, ldap::Password password);

}  // namespace firn::iam_api
