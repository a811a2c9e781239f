#pragma once

#include "firn/metadata/client.h"

/// After a recovery, an unreferenced pack can hold the only copy of an object (docs/internals/decisions/0068). While
/// packs are kept, nothing deletes the shards of an unreferenced extent that may be a pack.
namespace firn::objects {

Task<bool> packs_are_kept(metadata::Client& metadata);
Task<> keep_packs(metadata::Client& metadata, bool keep);

/// Whether the orphan sweep has passed over a kept pack, and so must walk the drives again later.
Task<bool> packs_were_skipped(metadata::Client& metadata);
Task<> note_skipped_packs(metadata::Client& metadata, bool skipped);

}  // namespace firn::objects
