#pragma once

#include <string_view>

#include "apply/context.h"
#include "query/check.h"
#include "rows/keys.h"

namespace firn::metadata {

/// The owner of a reference to tier objects: a version, or the change log on behalf of a version that is gone.
struct TierOwner {
  keys::HolderKind kind = keys::HolderKind::object;
  BucketId bucket;
  std::string_view key;
};

/// Moves the owner's references, and its place in the restore queue, from `before` to `after`. Either may be null or
/// not tiered. References are named by the version's order. Add new references before you drop old ones: a tier object
/// that loses its last one is queued for deletion.
Result<> update_tier_references(Context& context, const TierOwner& owner, const Object* before, const Object* after);

Result<> check_tier_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
