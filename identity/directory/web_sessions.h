#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "editor.h"
#include "firn/identity/external.h"

/// The records that end the sessions of an identity provider's users. docs/internals/formats/identity.md describes
/// them.
namespace firn::identity {

/// Errc::access_denied if the user's sessions were ended after the token was issued.
Result<WebOrigin> begin_web_origin(const Records& records, const WebIdentity& web, UnixMs now);
/// `session.web`. For a session of release 0.3.0, it is rebuilt from the claims.
std::optional<WebOrigin> web_origin_of(const Records& records, const Session& session);
bool has_ended(const Records& records, const WebOrigin& origin);

/// An ending is the record of when one user's sessions were last ended.
bool is_ending(std::string_view key);
/// 0 if there is no such record.
UnixMs ending_time(const Records& records, std::string_view key);
Result<> store_ending(Editor& editor, const std::string& key, UnixMs ended_ms);

bool has_configured_clients(const Records& records);
/// Makes the records of the configured clients agree with `providers`.
Result<> record_configured_clients(Editor& editor, const std::vector<RecordPtr>& providers);

}  // namespace firn::identity
