#include "firn/replication/calls.h"

namespace firn::replication {

// SKELETON
void serve_failover(Calls&, const Services&) {}

}  // namespace firn::replication
