#include "firn/replication/feed.h"
#include "firn/replication/calls.h"

namespace firn::replication {

// SKELETON
void serve_feed(Calls&, const Services&) {}

}  // namespace firn::replication
