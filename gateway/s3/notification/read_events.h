#pragma once

#include "firn/events/rules.h"
#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::gateway {

/// Sends the event of a successful read of `request.key` to each target whose rule selects it.
void report_read(const Request& request, events::EventType type, const metadata::Object& object);

}  // namespace firn::gateway
