#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/identity/model.h"
#include "firn/identity/principal.h"
#include "firn/metadata/client.h"

namespace firn::identity {

struct WebIdentity;

/// Every node keeps all records in memory.
inline constexpr std::size_t kRecordsMax = 250'000;
inline constexpr std::size_t kKeysPerUserMax = 5000;

/// The records at one moment. Lookups return null if there is no such record; pointers last as long as the view.
/// Names are compared without regard to case. Lists are in name order.
class View {
 public:
  virtual ~View() = default;
  virtual const Account* account(std::string_view id) const = 0;
  virtual const Account* account_by_canonical_id(std::string_view canonical_id) const = 0;
  virtual std::vector<const Account*> accounts() const = 0;
  virtual const Entity* entity(EntityKind kind, std::string_view account, std::string_view name) const = 0;
  virtual const Entity* entity_by_id(std::string_view id) const = 0;
  virtual std::vector<const Entity*> entities(EntityKind kind, std::string_view account) const = 0;
  virtual const ManagedPolicy* policy(std::string_view arn) const = 0;
  /// The account's own, or else a built-in one.
  virtual const ManagedPolicy* policy_by_name(std::string_view account, std::string_view name) const = 0;
  /// The account's own, and the built-in ones.
  virtual std::vector<const ManagedPolicy*> policies(std::string_view account) const = 0;
  virtual const AccessKey* key(std::string_view id) const = 0;
  /// `user` is an id, or empty for the account's root.
  virtual std::vector<const AccessKey*> keys(std::string_view account, std::string_view user) const = 0;
  virtual std::vector<const OidcProvider*> providers(std::string_view account) const = 0;
};

/// Immutable, and safe to use from any thread.
class Snapshot : public View {
 public:
  /// Null unless the key exists, is active and unexpired, and its user is enabled. Does not know the server's root key.
  virtual SignerPtr signer(std::string_view access_key, UnixMs now) const = 0;
  /// The same for temporary credentials. Errc::invalid_token, expired_token, or access_denied if the session's
  /// principal or parent key is gone.
  virtual Result<SignerPtr> session_signer(std::string_view access_key, std::string_view token, UnixMs now) const = 0;
  /// The current rights of a session. Errc::access_denied.
  virtual Result<PrincipalPtr> resolve(const Session& session) const = 0;
  /// The principal that a request by this user or role would have.
  virtual PrincipalPtr principal_of(const Entity& entity) const = 0;
  virtual policy::PolicyPtr trust_policy(const Entity& role) const = 0;
  /// For a session that begins with this token. Errc::access_denied if the user's sessions were ended since its issue.
  virtual Result<WebOrigin> web_origin(const WebIdentity& web, UnixMs now) const = 0;
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

/// Changes that commit together. Lookups see them; a change may invalidate earlier pointers.
///
/// `put` with an empty id creates the record, fills in its id, secret and time, and returns it. Otherwise it replaces
/// the record of that id, and may rename it. Both validate names, policies, limits and references.
/// Errors: validation_error, malformed_policy, entity_already_exists, no_such_entity, delete_conflict, limit_exceeded.
class Transaction : public View {
 public:
  /// An account is created if its id is empty or unknown.
  virtual Result<Account> put(Account account) = 0;
  virtual Result<Entity> put(Entity entity) = 0;
  virtual Result<ManagedPolicy> put(ManagedPolicy policy) = 0;
  /// A key is created if its id is empty or unknown. An existing key keeps its account and user.
  virtual Result<AccessKey> put(AccessKey key) = 0;
  virtual Result<OidcProvider> put(OidcProvider provider) = 0;
  virtual Result<> remove(const Account& account) = 0;
  /// As AWS: delete_conflict while it has keys, policies, groups or members. `cascade` removes those, as MinIO does.
  virtual Result<> remove(const Entity& entity, bool cascade) = 0;
  virtual Result<> remove(const ManagedPolicy& policy) = 0;
  virtual Result<> remove(const AccessKey& key) = 0;
  virtual Result<> remove(const OidcProvider& provider) = 0;
  /// Ends the sessions and rejects the earlier tokens of the provider's user with that subject, user name or email.
  virtual Result<> end_sessions(const OidcProvider& provider, std::string_view user) = 0;
};

struct TemporaryCredentials {
  std::string access_key, secret_key, token;
  UnixMs expires_ms = 0;
};

/// A session of the web console.
struct SignIn {
  std::string principal;  ///< The caller's id.
  std::string id;
  UnixMs expires_ms = 0;
};

/// The identities of this site, in memory on every node.
///
/// Threads: any io thread.
class Directory {
 public:
  /// `root_access_key` is reserved. Sessions of the server's root end when its key or secret changes. Every snapshot
  /// also has the `configured` providers, in the default account.
  Directory(metadata::Client& metadata, const Clock& clock, std::string root_access_key, std::string root_secret_key,
            std::vector<OidcProvider> configured = {});
  ~Directory();

  /// Has every change acknowledged before the call. Empty below feature level 2.
  Task<SnapshotPtr> current();
  /// The same for a caller that has just passed a barrier of group 0.
  Task<SnapshotPtr> after_barrier();
  /// The same, or null if that would have to wait. Takes no lock in the usual case.
  SnapshotPtr cached() const;

  /// Runs `edit` and commits its changes, or none if it fails. Runs it again after a concurrent change.
  /// Errc::feature_level_required; read_only_replica if another site manages identities.
  Task<> change(std::function<Result<>(Transaction&)> edit);

  /// Call it at the start. Ends the sessions of each configured client that was removed or changed since the last call.
  Task<> record_configured();

  /// Seals a session, whose times the caller has set. Stores nothing, except the token key at first use.
  /// Errc::malformed_policy, packed_policy_too_large.
  Task<TemporaryCredentials> issue(Session session);
  /// The same for a caller that has just passed a barrier of group 0.
  Task<TemporaryCredentials> issue_after_barrier(Session session);

  /// Remembers until its expiry that the session has ended, at this site. Errc::feature_level_required.
  Task<> sign_out(SignIn sign_in);
  /// By this node's newest records, so that the root can use the console without a metadata leader.
  Task<bool> is_signed_out(SignIn sign_in);

 private:
  friend class Replication;
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::identity
