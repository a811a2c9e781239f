#pragma once

#include "firn/identity/principal.h"
#include "records.h"

namespace firn::identity {

/// In a principal's context: an LDAP user's login name, unless a local user has that name. It replaces aws:username,
/// except for IAM's actions, whose resources have the user's full name.
inline constexpr std::string_view kShortNameKey = "firn:shortname";

/// Collects the names, policies and condition keys of a session's subject. Errc::access_denied if the subject is gone,
/// or its sessions were revoked. The caller checks that the subject is enabled and that the parent key works.
Result<PrincipalPtr> build_principal(const Records& records, const Session& session);

}  // namespace firn::identity
