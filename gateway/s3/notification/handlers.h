#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> get_notification_configuration(Request& request);
/// MinIO's stream of a bucket's events, which `mc watch` reads.
Task<Reply> listen_to_notifications(Request& request);
Task<Reply> put_notification_configuration(Request& request);

}  // namespace firn::gateway
