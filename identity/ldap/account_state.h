#pragma once

#include <array>
#include <string_view>

#include "connection.h"
#include "firn/base/clock.h"
#include "firn/ldap/server.h"

namespace firn::ldap {

inline constexpr auto kStateAttributes =
    std::to_array<std::string_view>({"sAMAccountName", "userAccountControl", "accountExpires",
                                     "msDS-UserAccountDisabled", "nsAccountLock", "pwdAccountLockedTime"});

/// `user` has kStateAttributes. A lockout after wrong passwords does not count, because anybody can cause it.
AccountState state_of(const Entry& user, UnixMs now);

}  // namespace firn::ldap
