#pragma once

#include <string>
#include <string_view>

#include "firn/metadata/client.h"

/// The values that the sync job keeps across restarts and leaders. Each is an entry of the cluster scope, as text.
namespace firn::ldap {

inline constexpr std::string_view kLdapSyncKind = "ldap-sync";
/// The entity id of the last user whose groups an unfinished run has read.
inline constexpr std::string_view kCursorNote = "cursor";
/// The number of paused removals, and the number that an administrator has confirmed.
inline constexpr std::string_view kPausedNote = "paused", kConfirmedNote = "confirmed";

/// Empty if there is none.
Task<std::string> read_note(metadata::Client& metadata, std::string_view key);
/// An empty value removes it. An unchanged one is not written.
Task<> write_note(metadata::Client& metadata, std::string_view key, std::string value);

}  // namespace firn::ldap
