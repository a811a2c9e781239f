#pragma once

#include <string_view>

/// Local entries that protect the tables of a bucket that another site has written. None has a value.
namespace firn::metadata {

/// (bucket, kDetachedKind, ""): the bucket stopped being a replica without a new term. Another catalog may still use
/// the writer's copy, so maintenance is paused as after a forced promotion.
inline constexpr std::string_view kDetachedKind = "site-detached";

/// (bucket, kDroppedTableKind, uuid in lower case): the built-in catalog has dropped this table of a replicated bucket.
inline constexpr std::string_view kDroppedTableKind = "table-dropped";

}  // namespace firn::metadata
