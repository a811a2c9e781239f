#pragma once

#include <memory>
#include <string>

#include "firn/gateway/service.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"

namespace firn::iam_api {

/// AWS's IAM and STS APIs at "/". The references must outlive the service.
std::unique_ptr<gateway::Service> make_service(identity::Directory& directory, identity::WebTokens& tokens);
gateway::Mount mount_of(gateway::Service& service);

}  // namespace firn::iam_api
