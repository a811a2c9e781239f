#include "typed/table.h"

namespace firn::metadata {

// Command numbers 30 to 39.
RequestTable change_requests() { return {}; }

}  // namespace firn::metadata
