#include "load/request_tally.h"

#include <utility>

#include "firn/identity/principal.h"
#include "s3/request_access.h"

namespace firn::gateway {

void RequestTally::add(const Request& request, std::string_view operation, LoadTally::Counts so_far) {
  so_far.received_bytes -= received_bytes_;
  so_far.sent_bytes -= sent_bytes_;
  if (so_far.requests == 0 && so_far.received_bytes == 0 && so_far.sent_bytes == 0) return;
  LoadTally::Source source{.bucket = std::string(request.access->buckets().first_existing()),
                           .operation = std::string(operation)};
  if (const identity::Principal* const caller = request.identity.principal.get()) {
    source.user = caller->name;
    // Each table and executor may have temporary credentials of its own.
    source.access_key = caller->is_temporary() ? caller->session.parent_key : request.identity.access_key;
  }
  tally_.add(std::move(source), so_far, std::chrono::steady_clock::now());
}

}  // namespace firn::gateway
