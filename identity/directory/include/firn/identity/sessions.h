#pragma once

#include <string>
#include <vector>

#include "firn/identity/directory.h"
#include "firn/identity/external.h"

namespace firn::identity {

/// The session of a verified token without a role. It has the policies and groups that the provider's claims name, and
/// ends with the token. Errc::access_denied if they name none, or the user's sessions were ended since its issue.
Result<Session> web_identity_session(const Snapshot& snapshot, const WebIdentity& web, UnixMs now);
/// The same with only the groups, of which there may be none.
Result<Session> web_group_session(const Snapshot& snapshot, const WebIdentity& web, UnixMs now);

/// The enabled groups that the session's token names.
std::vector<const Entity*> claimed_groups(const View& view, const Session& session);

/// The client's own settings, or else the provider's.
OidcClient client_of(const OidcProvider& provider, const std::string& id);

/// The invariants of a session that the caller with the session `parent` obtains: it keeps the caller's limits, and
/// ends when the caller's access is revoked. Errc::internal if one is violated.
Result<> check_derived(const Session& parent, const Session& derived);

}  // namespace firn::identity
