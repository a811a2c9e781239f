#include "firn/replication/calls.h"

namespace firn::replication {

// SKELETON
void serve_verification(Calls&, const Services&) {}

}  // namespace firn::replication
