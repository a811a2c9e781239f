#include "command.h"

namespace firn::cli {

// SKELETON
extern const Command kTierAdd{.name = "tier add", .summary = "Not built."};
extern const Command kTierList{.name = "tier list", .summary = "Not built."};
extern const Command kTierCheck{.name = "tier check", .summary = "Not built."};
extern const Command kTierRemove{.name = "tier remove", .summary = "Not built."};
extern const Command kTierRecover{.name = "tier recover", .summary = "Not built."};

}  // namespace firn::cli
