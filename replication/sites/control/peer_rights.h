#pragma once

#include "firn/replication/summary.h"

/// Limits the effect of a peer's summary. This site's record of the peer decides, never the peer's own.
namespace firn::replication {

/// Drops the buckets and deletions that `peer` does not take, so that their terms neither fence nor delete a bucket.
void drop_foreign_buckets(Summary& summary, const Member& peer);

/// Merges the valid set that `peer` sent. A peer with a bucket list can change only its own URL, CA and bandwidth, or
/// remove itself. A removed peer can change nothing.
void merge_from_peer(SiteSet& own, const Uuid& peer, const SiteSet& theirs);

}  // namespace firn::replication
