#pragma once

#include "control/site_view.h"
#include "firn/replication/summary.h"

namespace firn::replication {

/// A contact at `time_ms`, with the heads of `peer` that are beyond those of `own`.
Contact make_contact(UnixMs time_ms, const SiteView& peer, const SiteView& own);

Task<> store_contact(metadata::Client& client, Uuid peer, Contact contact);
Task<> forget_contact(metadata::Client& client, Uuid peer);

}  // namespace firn::replication
