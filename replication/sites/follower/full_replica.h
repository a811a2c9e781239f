#pragma once

#include <optional>

#include "firn/metadata/catch_up.h"
#include "follower/resync.h"

/// Lets a replica without space reach the writer's deletions. See metadata::CatchUp.
namespace firn::replication::follower {

/// Begins a catch-up if the writer's bucket is now smaller than the replica. Returns whether it did.
Task<bool> begin_catch_up(const Services& services, const Copies& copies, const Member& writer, bool metadata_full);

/// The catch-up that still concerns the replica or its shadow. Removes one that has ended.
Task<std::optional<metadata::CatchUp>> active_catch_up(metadata::Client& client, const Copies& copies);

/// Whether the target skips bodies now.
bool skips_bodies(const Copies& copies, const metadata::CatchUp& catch_up);

}  // namespace firn::replication::follower
