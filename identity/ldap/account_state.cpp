#include "account_state.h"

#include <cstdint>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"

namespace firn::ldap {

AccountState state_of(const Entry& user, UnixMs now) {
  constexpr std::int64_t kAccountDisabled = 2;
  // accountExpires counts 100 ns since 1601. 0 and the largest value mean never.
  constexpr std::int64_t kTicksPerMs = 10'000, kMsBefore1970 = 11'644'473'600'000;
  constexpr std::string_view kLockedByAdministrator = "000001010000Z";  // slapo-ppolicy(5).
  const auto control = parse_number<std::int64_t>(user.first("userAccountControl"));
  const auto expires = parse_number<std::int64_t>(user.first("accountExpires"));
  if ((control.value_or(0) & kAccountDisabled) != 0 || user.first("pwdAccountLockedTime") == kLockedByAdministrator ||
      equal_ignoring_case(user.first("msDS-UserAccountDisabled"), "true") ||
      equal_ignoring_case(user.first("nsAccountLock"), "true")) {
    return AccountState::disabled;
  }
  if (expires && *expires > 0 && *expires / kTicksPerMs - kMsBefore1970 <= now) return AccountState::expired;
  const bool is_active_directory = !user.first("objectGUID").empty() && !user.first("sAMAccountName").empty();
  return is_active_directory && !(control && expires) ? AccountState::hidden : AccountState::active;
}

}  // namespace firn::ldap
