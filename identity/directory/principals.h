#pragma once

#include "firn/identity/principal.h"
#include "records.h"

namespace firn::identity {

/// Collects the names, policies and condition keys of a session's subject. Errc::access_denied if the subject is gone,
/// or its sessions were revoked. The caller checks that the subject is enabled and that the parent key works.
Result<PrincipalPtr> build_principal(const Records& records, const Session& session);

}  // namespace firn::identity
