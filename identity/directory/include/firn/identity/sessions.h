#pragma once

#include <string_view>

#include "firn/identity/directory.h"
#include "firn/identity/external.h"

namespace firn::identity {

/// The session of a verified token without a role: its policies are those that the provider's policy claim names, and
/// it ends with the token. Errc::access_denied if the provider has no such claim, or it names no existing policy.
Result<Session> web_identity_session(const View& view, const WebIdentity& web, UnixMs now);

}  // namespace firn::identity
