#pragma once

#include <memory>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/ldap/options.h"

namespace firn::ldap {

/// A user as the LDAP server describes it. All DNs are normal (names.h).
struct Person {
  std::string dn;
  std::string login;  ///< As the entry spells it.
  std::vector<std::string> groups;
  std::string id;  ///< Tells it from an earlier entry with the same DN. Empty if the server shows none.
};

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
  virtual Task<Person> authenticate(Password password) = 0;
  virtual Task<Person> find_user(std::string login_or_dn) = 0;
  /// One result for each DN. Fails as a whole only if it cannot connect.
  virtual Task<std::vector<Result<Person>>> find_users(std::vector<std::string> dns) = 0;
  /// The group's DN as the server spells it.
  virtual Task<std::string> find_group(std::string dn) = 0;
  virtual Task<std::vector<Result<std::string>>> find_groups(std::vector<std::string> dns) = 0;
  /// Fails the running calls and all later ones.
  virtual void stop() = 0;
};

/// For callers that hold a null Server. Errc::not_implemented.
Error not_configured();

}  // namespace firn::ldap
