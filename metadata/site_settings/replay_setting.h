#pragma once

#include <string_view>

#include "apply/context.h"
#include "firn/metadata/changes.h"

namespace firn::metadata {

/// Applies another site's `entry_put`, `entry_removed` or `catalog_changed` without logging it. Entries that belong to
/// each site are ignored. The row may be missing or present already. Errc::invalid_argument, not_implemented.
Result<> replay_setting(Context& context, BucketId bucket, const Change& change);

/// Removes the pins of a key that has lost its current version through replay.
Result<> forget_pins(Context& context, BucketId bucket, std::string_view key);

/// Gives a shadow the entries and consumers of `from` that belong to this site, when it takes that bucket's place.
Result<> inherit_local_settings(Context& context, BucketId from, BucketId shadow);

/// Erases at most `limit` namespaces, tables, pins and entries of a retired bucket, except its versioning settings.
/// Returns whether more remain.
Result<bool> clear_settings(Context& context, BucketId bucket, std::uint32_t limit);

}  // namespace firn::metadata
