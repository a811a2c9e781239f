#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/ldap/options.h"
#include "firn/ldap/sync_status.h"

namespace firn::ldap {

/// Identifies an entry: by its id, or by its DN if it has none.
struct Reference {
  std::string dn;       ///< Normal (names.h).
  std::string id = {};  ///< Its entryUUID or objectGUID in hexadecimal. Empty if the server shows none.
};

struct Group : Reference {
  bool is_primary = false;    ///< A user has it only through its primary group.
  std::string replaces = {};  ///< The id of a stored entity whose deleted entry had this DN (lookup.h).
};

/// A user with an open account, as the LDAP server describes it.
struct Person : Reference {
  std::string login;  ///< As the entry spells it.
  std::vector<Group> groups;
  bool is_state_hidden = false;
  std::string replaces;  ///< As in `Group`.
};

enum class AccountState : std::uint8_t {
  active,
  hidden,  ///< The search account cannot read the state or the expiry.
  disabled,
  expired,
  filtered,  ///< The entry does not match the user filter.
  deleted,   ///< No user base has the entry.
};
inline bool is_open(AccountState state) { return state == AccountState::active || state == AccountState::hidden; }

inline constexpr std::size_t kBatchEntriesMax = 100;

struct Password {
  std::string login, password;
  std::string source_address;  ///< Wrong passwords are counted for it.
};

/// Asks the LDAP server. Nothing is cached, and each call has its own connection and a deadline.
///
/// Threads: any io thread. The calls run on threads of their own, so a server that hangs delays nothing else.
/// Errors: identity_provider_unavailable; slow_down if too many calls wait; no_such_entity for an entry that is
/// missing or does not match the settings; limit_exceeded for one that Firn cannot represent.
class Server {
 public:
  /// Does not connect. Errc::invalid_argument for invalid options.
  static Result<std::unique_ptr<Server>> make(Options options);
  virtual ~Server() = default;

  /// Errc::access_denied for an unknown name and for a wrong password alike; too_many_attempts.
  /// Sets `is_known` if the name is that of an entry.
  virtual Task<Person> authenticate(Password password, bool& is_known) = 0;
  virtual Task<Person> find_user(std::string login_or_dn) = 0;
  /// One result for each DN. Fails as a whole only if it cannot connect.
  virtual Task<std::vector<Result<Person>>> find_users(std::vector<std::string> dns) = 0;
  virtual Task<Group> find_group(std::string dn) = 0;

  // These return the results for the first entries: at least one, and as many as the server handles in a few seconds.
  // They fail as a whole only if they cannot connect.
  virtual Task<std::vector<Result<AccountState>>> check_accounts(std::vector<Reference> users) = 0;
  virtual Task<std::vector<Result<Person>>> read_users(std::vector<Reference> users) = 0;
  /// If no group has the id, the result is the group that now has the DN. A group counts as missing if the group filter
  /// hides all its members.
  virtual Task<std::vector<Result<Group>>> read_groups(std::vector<Reference> groups) = 0;

  /// Fails the running calls and all later ones.
  virtual void stop() = 0;

  SyncStatus sync_status;
};

/// For callers that hold a null Server. Errc::not_implemented.
Error not_configured();

}  // namespace firn::ldap
