#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/identity/model.h"
#include "firn/policy/policy.h"

namespace firn::identity {

/// Limits a session to the files of one catalog table. Stored by position (wire.h): append only.
struct TableScope {
  std::string bucket;
  std::string prefix;  ///< Ends with '/'.
  std::string table_arn;
  bool write = false;
  /// The session ends with the table. A staged table has no id yet, and a token of release 0.2.0 has none of these.
  std::optional<Uuid> id = {};
  std::string uuid = {};
  std::vector<std::string> path = {};  ///< The levels of the namespace, and the name.
  /// The location is not the table's own. Only reads of its committed files need no S3 right.
  bool is_shared = false;
};

/// The numbers are on disk.
enum class Subject : std::uint8_t { server_root = 0, account_root = 1, user = 2, role = 3, web_identity = 4 };

/// The OpenID Connect token that a session descends from. Stored by position (wire.h): append only.
struct WebOrigin {
  std::string provider, client;  ///< Their ids. The session ends when either is removed.
  UnixMs begun_ms = 0;
  /// For each name of the user: the key of a record, and its value at the start. A new value ends the session.
  std::vector<std::pair<std::string, UnixMs>> endings = {};
};

/// The contents of a session token. Stored by position (wire.h): append only.
struct Session {
  Subject subject = Subject::user;
  std::string account;
  std::string id;  ///< The id of the user, the role or the identity provider.
  std::uint64_t generation = 0;
  std::string parent_key;  ///< The long-term key that began it, if any. The session ends with that key.
  std::string name;        ///< The role session name, or the web identity's subject.
  UnixMs issued_ms = 0, expires_ms = 0;
  /// Session policies. Each limit must allow a request, by its document or one of its managed policies.
  struct Limit {
    std::string document;
    std::vector<std::string> policy_arns;
  };
  std::vector<Limit> limits;
  std::vector<std::string> policy_names;  ///< The rights of Subject::web_identity.
  NameValues context;                     ///< Session tags and claims, as condition keys.
  std::optional<TableScope> table;
  /// The ids and generations of the users and roles that this role session descends from. It ends with their sessions.
  std::vector<std::pair<std::string, std::uint64_t>> origins = {};
  std::optional<WebOrigin> web = {};
  /// For Subject::web_identity: the provider's group claim, and the names in it, also of groups that do not exist.
  std::string group_claim = {};
  std::vector<std::string> group_names = {};
};

struct NamedPolicy {
  std::string name;  ///< For `firn policy explain` and the audit log.
  policy::PolicyPtr policy;
};

struct ScopedLoadLimit {
  std::string scope;  ///< Equal for all requests that share the limit, on every node.
  LoadLimit limit;
};

/// A caller with its current rights. Immutable.
struct Principal {
  Subject subject = Subject::user;
  std::string account, canonical_id;
  std::string account_name;
  std::string name, id;
  std::string arn, role_arn, federated;
  std::vector<NamedPolicy> policies;  ///< Its own and its groups'. Roots need none.
  /// The boundary, a service account's policy and session policies. Each limit must allow a request.
  std::vector<std::vector<NamedPolicy>> limits;
  NameValues context;  ///< aws:username, aws:userid, aws:principaltag/…, claims. Keys as policy::Context has them.
  bool is_service_account = false;
  bool has_minio_policy = false;  ///< Among its policies or limits.
  /// For temporary credentials, itself. Otherwise the session that this caller would get, without times. A derived
  /// session starts as a copy and only adds limits, so it never has more rights.
  Session session;
  /// Those of its user and groups. A role session has those of the user who assumed the role.
  std::vector<ScopedLoadLimit> load_limits = {};

  bool is_temporary() const { return session.expires_ms != 0; }
};
using PrincipalPtr = std::shared_ptr<const Principal>;

/// An access key with its secret and its principal. Immutable.
struct Signer {
  std::uint64_t serial = 0;  ///< Unique in this process, so that caches of signing keys need not hold secrets.
  std::string access_key, secret_key;
  UnixMs expires_ms = 0;
  PrincipalPtr principal;
};
using SignerPtr = std::shared_ptr<const Signer>;

/// A new `Signer::serial`.
std::uint64_t next_serial();
/// The principal of the server's root key.
PrincipalPtr server_root();

}  // namespace firn::identity
