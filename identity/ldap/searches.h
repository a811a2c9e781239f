#pragma once

#include <string>

#include "connection.h"
#include "domain_groups.h"
#include "firn/ldap/names.h"
#include "firn/ldap/server.h"

namespace firn::ldap {

/// Finds users and groups by the configured bases and filters. The methods are those of `Server`, but block.
class Searches {
 public:
  /// The bases in `options` are normal. Both arguments must outlive this object.
  Searches(Connection& connection, const Options& options)
      : connection_(connection),
        options_(options),
        assertions_(login_assertions(options.user_filter)),
        domain_(connection) {}

  Result<Entry> entry_of_login(const std::string& login);
  /// Ends the use of the connection, which is then bound as the user.
  Result<Person> authenticate(const Entry& user, const std::string& password);
  Result<Person> find_user(const std::string& login_or_dn);
  Result<Group> find_group(const std::string& dn);
  Result<AccountState> check_account(const Reference& user);
  Result<Person> read_user(const Reference& user);
  Result<Group> read_group(const Reference& group);
  bool is_broken() const { return connection_.is_broken(); }

 private:
  /// Errc::no_such_entity unless the entry lies below one of the bases and matches the search.
  Result<Entry> entry_at(const Search& search, const std::vector<std::string>& bases);
  /// The same for the entry with that id, which was last seen at the base of `search`.
  Result<Entry> locate(Search search, const std::string& id, const std::vector<std::string>& bases);
  Result<std::vector<Entry>> search_bases(Search search, const std::vector<std::string>& bases);
  /// If the search account has lost its rights, every entry looks removed.
  Result<> check_readable(const std::string& base);
  std::string login_in(const Entry& user) const;
  /// The same, if it finds this entry and is no other entry's.
  Result<std::string> login_of(const Entry& user);
  Result<std::vector<Group>> groups_of(const Entry& user, const std::string& login);
  Result<Group> locate_group(const Reference& group);
  Result<Person> describe(const Entry& user);
  Search user_search(std::string base, std::string_view login_pattern) const;

  Connection& connection_;
  const Options& options_;
  const std::vector<LoginAssertion> assertions_;
  DomainGroups domain_;
};

}  // namespace firn::ldap
