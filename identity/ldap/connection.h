#pragma once

#include <memory>
#include <string>
#include <vector>

#include "firn/base/mutex.h"
#include "firn/base/result.h"
#include "firn/ldap/options.h"
#include "firn/outbound/url.h"

struct ldap;

namespace firn::ldap {

/// Ends the blocking calls of one connection from another thread. libldap's own timeouts do not cover the TLS
/// handshake: in version 2.5 it waits for ever, or spins.
class Interrupter {
 public:
  Interrupter() = default;
  Interrupter(const Interrupter&) = delete;
  Interrupter& operator=(const Interrupter&) = delete;
  ~Interrupter();

  /// Keeps a duplicate of the descriptor. False if `interrupt` was called already.
  bool watch(int socket);
  void interrupt();

 private:
  Mutex mutex_;
  int socket_ FIRN_GUARDED_BY(mutex_) = -1;
  bool is_interrupted_ FIRN_GUARDED_BY(mutex_) = false;
};

struct Entry {
  std::string dn;                                ///< As the server spells it.
  std::vector<std::vector<std::string>> values;  ///< For each of `Search::attributes`.
};

struct Search {
  std::string base;
  bool is_subtree = false;  ///< Otherwise only the base is read.
  std::string filter = "(objectClass=*)";
  std::vector<std::string> attributes = {};
  int entries_max = 1;
};

/// One connection. Referrals are never followed. Unless stated otherwise, a failure is
/// Errc::identity_provider_unavailable, with the cause in its detail.
///
/// Threads: one, which blocks.
class Connection {
 public:
  static Result<Connection> open(const outbound::Origin& server, const Options& options, Interrupter& interrupter);

  /// Errc::access_denied if the server rejects the password or the account, or if the password is empty.
  Result<> bind(const std::string& dn, const std::string& password);
  /// Errc::no_such_entity if the base does not exist or is hidden; limit_exceeded in place of a partial result.
  Result<std::vector<Entry>> search(const Search& search);

 private:
  explicit Connection(::ldap* handle);
  Result<> secure(const Options& options);
  Error failure(const std::string& step, int code) const;

  std::unique_ptr<::ldap, void (*)(::ldap*)> handle_;
};

/// Errc::identity_provider_unavailable. Clients do not see `cause`.
Error unavailable(std::string cause);

}  // namespace firn::ldap
