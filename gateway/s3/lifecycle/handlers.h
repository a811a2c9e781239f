#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> get_bucket_lifecycle(Request& request);
Task<Reply> put_bucket_lifecycle(Request& request);
Task<Reply> delete_bucket_lifecycle(Request& request);

}  // namespace firn::gateway
