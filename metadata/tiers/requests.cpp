#include "typed/table.h"

namespace firn::metadata {

// Command numbers 50 to 59.
RequestTable tier_requests() { return {}; }

}  // namespace firn::metadata
