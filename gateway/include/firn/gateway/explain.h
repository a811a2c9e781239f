#pragma once

#include <string_view>

#include "firn/gateway/authorizer.h"
#include "firn/gateway/bucket_access.h"
#include "firn/identity/decision.h"

namespace firn::gateway {

/// The decision that the policies and ACLs would give a request with these condition keys. `principal` is null for an
/// anonymous caller, and `bucket` if the resource has none. Pure.
identity::Decision explain_decision(const identity::Principal* principal, std::string_view action,
                                    const Resource& resource, const BucketAccess* bucket,
                                    const policy::Context& context);

/// Whether the tags or the ACL of an existing object can take part in the action's decision.
bool concerns_existing_object(std::string_view action);

}  // namespace firn::gateway
