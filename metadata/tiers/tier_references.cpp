#include "tiers/tier_references.h"

namespace firn::metadata {

// SKELETON
Result<> update_tier_references(Context&, const TierOwner&, const Object*, const Object*) { return {}; }
Result<> check_tier_rows(const Reader&, query::CheckReport&) { return {}; }

}  // namespace firn::metadata
