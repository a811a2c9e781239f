#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/entries.h"
#include "firn/metadata/versions.h"

/// The rows and commands of tiers. Commands need feature level 2. Their members are stored by position: append only.
namespace firn::metadata {

/// A tier is the entry (kClusterScope, kTierKind, name).
inline constexpr std::string_view kTierKind = "tier";

/// The id of a tier object is random, except for its first byte: the metadata group that accounts for it.
constexpr GroupId group_of_tier_object(const Uuid& object) { return {static_cast<std::uint16_t>(object.bytes[0])}; }

/// Command: RestoreObject. Queues the restore, or moves the end of an existing local copy. Returns whether it queued.
/// Errc::no_such_key, no_such_version, method_not_allowed (a delete marker), invalid_object_state (not in a tier),
/// restore_in_progress.
struct RequestRestore {
  using Response = bool;
  BucketId bucket;
  std::string key;
  std::optional<VersionId> version;  ///< Unset: the current one.
  std::uint32_t days = 0;
  Cause cause;
};

}  // namespace firn::metadata
