#include "typed/table.h"

namespace firn::metadata {

// SKELETON: command numbers from 60.
RequestTable site_requests() { return {}; }

}  // namespace firn::metadata
