#include "typed/table.h"

namespace firn::metadata {

// SKELETON: command numbers from 80.
RequestTable import_requests() { return {}; }

}  // namespace firn::metadata
