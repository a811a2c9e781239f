#pragma once

#include "route_table.h"

namespace firn::minio_admin {

/// `mc admin trace`: this node's requests as they finish, until the client leaves.
Task<gateway::ServiceResponse> stream_trace(const Call& call, const Backend& backend);

}  // namespace firn::minio_admin
