#include "s3/notification/read_events.h"

#include "firn/events/read_events.h"
#include "s3/access/access_settings.h"
#include "s3/cause.h"
#include "s3/request_access.h"

namespace firn::gateway {

void report_read(const Request& request, events::EventType type, const metadata::Object& object) {
  events::ReadEventSink* const sink = request.access->security().read_events;
  const auto settings = access_settings(request);
  if (sink == nullptr || !settings) return;
  const events::Configuration& configuration = (*settings)->read_events();
  for (const events::Rule& rule : configuration.rules) {
    if (events::find_rule({&rule, 1}, type, request.key) == nullptr) continue;
    metadata::Change read;
    read.key = request.key;
    read.version = object.version;
    read.size_bytes = object.size_bytes;
    read.etag = object.etag;
    read.time_ms = request.received_ms;
    read.cause = cause_of(request);
    sink->offer(rule.target,
                events::event_message({read, type, &object.attributes}, rule, configuration, request.region));
  }
}

}  // namespace firn::gateway
