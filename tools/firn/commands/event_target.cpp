#include "command.h"

namespace firn::cli {

// SKELETON
extern const Command kEventTargetAdd{.name = "event-target add", .summary = "Not built."};
extern const Command kEventTargetList{.name = "event-target list", .summary = "Not built."};
extern const Command kEventTargetCheck{.name = "event-target check", .summary = "Not built."};
extern const Command kEventTargetRemove{.name = "event-target remove", .summary = "Not built."};

}  // namespace firn::cli
