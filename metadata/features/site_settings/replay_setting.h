#pragma once

#include <cstdint>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/changes.h"

namespace firn::metadata {

/// Applies another site's `entry_put`, `entry_removed` or `catalog_changed` without logging it. Entries that belong to
/// each site are ignored. The row may be missing or present already. Errc::invalid_argument, not_implemented.
/// It may rewrite the bucket's LogHead, and may start a consumer at the stored head.
Result<> replay_setting(Context& context, BucketId bucket, const Change& change);

/// Removes the pins of a key that has lost its current version through replay.
Result<> forget_pins(Context& context, BucketId bucket, std::string_view key);

/// Gives a shadow the entries and consumers of `from` that belong to this site, when it takes that bucket's place.
/// `from` loses all consumers. Rewrites the LogHead of both.
Result<> inherit_local_settings(Context& context, BucketId from, BucketId shadow);

/// Erases at most `limit` namespaces, tables, pins and entries of a retired bucket, and its lifecycle consumer. Keeps
/// its versioning settings and kLocalOnlyKind. Returns whether more remain.
Result<bool> clear_settings(Context& context, BucketId bucket, std::uint32_t limit);

/// Restarts the lifecycle consumer with a scan, or removes it, as a change of the rules requires.
Result<> reset_lifecycle_consumer(Context& context, BucketId bucket, bool has_rules);

}  // namespace firn::metadata
