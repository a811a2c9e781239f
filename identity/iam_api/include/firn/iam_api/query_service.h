#pragma once

#include <memory>
#include <string>

#include "firn/gateway/service.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"
#include "firn/ldap/server.h"

namespace firn::iam_api {

/// AWS's IAM and STS APIs at "/". The arguments must outlive the service. `ldap` may be null.
std::unique_ptr<gateway::Service> make_service(identity::Directory& directory, identity::WebTokens& tokens,
                                               ldap::Server* ldap);
gateway::Mount mount_of(gateway::Service& service);

}  // namespace firn::iam_api
