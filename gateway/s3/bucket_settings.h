#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> get_unset_setting(Request& request);
Task<Reply> delete_unset_setting(Request& request);

}  // namespace firn::gateway
