#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> get_notification_configuration(Request& request);
Task<Reply> put_notification_configuration(Request& request);

}  // namespace firn::gateway
