#include "http/request_span.h"

#include <cstdint>

namespace firn::gateway {

void end_request_span(trace::Span& span, const AuditRecord& record) {
  constexpr unsigned kServerErrorMin = 500;
  if (is_routine(record)) return span.discard();
  span.rename(record.operation);
  span.set("http.request.method", record.method);
  span.set("url.path", record.raw_path);
  span.set("http.response.status_code", record.status);
  span.set("http.request.body.size", static_cast<std::int64_t>(record.received_bytes));
  span.set("http.response.body.size", static_cast<std::int64_t>(record.sent_bytes));
  span.set("client.address", record.source_address);
  span.set("user_agent.original", record.user_agent);
  span.set("enduser.id", record.access_key);
  span.set("aws.request_id", record.request_id);
  span.set("aws.s3.bucket", record.bucket);
  span.set("error.type", record.error_code);
  if (record.status >= kServerErrorMin) span.fail(record.error_code.empty() ? "server error" : record.error_code);
  span.end();
}

}  // namespace firn::gateway
