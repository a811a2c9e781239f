#pragma once

#include "firn/metadata/client.h"
#include "session.h"

// The change of a tier's URL. `session` has the new settings. Errors have a message for the administrator.

namespace firn::tiers {

/// Errc::invalid_request unless the store has every object that a version refers to. While the tier needs recovery,
/// the metadata may name objects that were deleted since, and any one object is enough.
Task<> check_has_objects(Session& session, metadata::Client& metadata);

/// Runs after the new URL is recorded. Abandons the uploads that may still go to the old one, and checks for those
/// that were committed since the first check.
Task<> finish_relocation(Session& session, metadata::Client& metadata);

}  // namespace firn::tiers
