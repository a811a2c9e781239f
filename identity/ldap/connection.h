#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "firn/base/mutex.h"
#include "firn/base/result.h"
#include "firn/ldap/options.h"
#include "firn/outbound/url.h"

struct addrinfo;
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
  bool is_interrupted();

 private:
  Mutex mutex_;
  int socket_ FIRN_GUARDED_BY(mutex_) = -1;
  bool is_interrupted_ FIRN_GUARDED_BY(mutex_) = false;
};

struct Entry {
  std::string dn;                                                       ///< As the server spells it.
  std::map<std::string, std::vector<std::string>, std::less<>> values;  ///< By the names in `Search::attributes`.

  const std::vector<std::string>& all(std::string_view attribute) const;
  /// Empty if it has no value.
  std::string_view first(std::string_view attribute) const;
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
  /// Tries the server's addresses until one accepts the search account. It begins at `first_address`, and moves that
  /// past each address that fails, so that one that hangs does not also fail the next call.
  static Result<Connection> open(const outbound::Origin& server, const Options& options, Interrupter& interrupter,
                                 std::atomic<std::size_t>& first_address);

  /// Errc::access_denied if the server rejects the password or the account, or if the password is empty.
  Result<> bind(const std::string& dn, const std::string& password);
  /// Errc::no_such_entity if the base does not exist or is hidden; limit_exceeded in place of a partial result.
  Result<std::vector<Entry>> search(const Search& search);
  /// Whether a search has failed without a response.
  bool is_broken() const { return is_broken_; }

 private:
  explicit Connection(::ldap* handle);
  static Result<Connection> open_at(const addrinfo& address, const outbound::Origin& server, const Options& options,
                                    Interrupter& interrupter);
  Result<> secure(const Options& options);
  Error failure(const std::string& step, int code) const;

  std::unique_ptr<::ldap, void (*)(::ldap*)> handle_;
  bool is_broken_ = false;
};

/// Errc::identity_provider_unavailable. Clients do not see `cause`.
Error unavailable(std::string cause);

}  // namespace firn::ldap
