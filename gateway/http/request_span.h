#pragma once

#include "firn/base/trace.h"
#include "firn/gateway/audit.h"

namespace firn::gateway {

/// Describes the request in its span, by OpenTelemetry's conventions, and ends it. Successful probes and scrapes are
/// discarded.
void end_request_span(trace::Span& span, const AuditRecord& record);

}  // namespace firn::gateway
