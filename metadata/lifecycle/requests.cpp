#include "typed/table.h"

namespace firn::metadata {

// Command numbers 40 to 49.
RequestTable lifecycle_requests() { return {}; }

}  // namespace firn::metadata
