#include "typed/table.h"

namespace firn::metadata {

// Command numbers 20 to 29.
RequestTable version_requests() { return {}; }

}  // namespace firn::metadata
