#include "command.h"

namespace firn::cli {

// SKELETON
extern const Command kLifecycleCheck{.name = "lifecycle check", .summary = "Not built."};

}  // namespace firn::cli
