#include "s3/notification/handlers.h"

namespace firn::gateway {

// SKELETON
Task<Reply> get_notification_configuration(Request&) { co_return error(Errc::not_implemented); }
Task<Reply> put_notification_configuration(Request&) { co_return error(Errc::not_implemented); }

}  // namespace firn::gateway
