#pragma once

#include "firn/import/key_sync.h"
#include "firn/import/session.h"
#include "firn/import/source.h"

namespace firn::importing {

/// Lists the bucket at the source and at Firn, and runs `sync_key` for the keys of both, in parallel on all io threads.
/// An error aborts the session.
Task<> run_pass(Session& session, const SourceBucket& source, const Destination& destination, Pass pass);

}  // namespace firn::importing
