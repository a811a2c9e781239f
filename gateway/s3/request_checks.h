#pragma once

#include "firn/base/result.h"
#include "s3/request.h"

namespace firn::gateway {

// Values for Operation::validate: the checks whose errors take precedence over a wrong expected owner.

Result<> validate_key(const Request& request);
Result<> validate_version(const Request& request);
Result<> validate_read(const Request& request);   ///< The key, and no SSE-C.
Result<> validate_write(const Request& request);  ///< The key, and no unsupported header.
Result<> validate_put_object(const Request& request);
Result<> validate_part(const Request& request);

// Defined beside their handlers.
Result<> validate_create_bucket(const Request& request);
Result<> validate_put_bucket_acl(const Request& request);
Result<> validate_list_objects(const Request& request);
Result<> validate_list_objects_v2(const Request& request);
Result<> validate_list_object_versions(const Request& request);

}  // namespace firn::gateway
