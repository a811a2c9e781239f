#include "typed/table.h"

namespace firn::metadata {

// SKELETON: command numbers from 70.
RequestTable replay_requests() { return {}; }

}  // namespace firn::metadata
