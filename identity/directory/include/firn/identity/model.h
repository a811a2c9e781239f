#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/metadata/model.h"

/// The records of the directory. Members are stored by position (wire.h): append only.
namespace firn::identity {

using metadata::NameValues;

/// The account of the server's root key. It always exists, and only its principals can administer Firn.
inline constexpr std::string_view kDefaultAccount = "000000000000";

/// Owns buckets, and has users, groups, roles and policies of its own.
struct Account {
  std::string id;  ///< Twelve digits.
  std::string name, email;
  std::string canonical_id;
  UnixMs created_ms = 0;
};

/// The numbers are on disk.
enum class EntityKind : std::uint8_t { user = 0, group = 1, role = 2 };

/// The last known state of a user or group on the LDAP server.
struct LdapEntry {
  std::string login;
  std::vector<std::string> groups;  ///< The current and former DNs of a user's groups, stored or not.
  bool is_absent = false;
  std::string id = {};                            ///< The entry's own, in hexadecimal.
  std::string moved_to = {};                      ///< The entry's DN, if that is not the entity's name.
  std::vector<std::uint64_t> group_marks = {};    ///< For each of `groups`, a digest of its id. 0 or missing: unknown.
  std::vector<std::uint64_t> primary_marks = {};  ///< The groups that a user has only through its primary group.
  bool has_primary_members = false;               ///< Such users are members of this group.

  friend bool operator==(const LdapEntry&, const LdapEntry&) = default;
};

/// The most load that a user, a group or a bucket may cause at one site. 0: no limit.
struct LoadLimit {
  std::uint64_t requests_per_second = 0, bytes_per_second = 0;

  bool is_set() const { return requests_per_second != 0 || bytes_per_second != 0; }
};

struct Entity {
  EntityKind kind = EntityKind::user;
  std::string account, name;
  std::string path = "/";
  std::string id;  ///< Random and never reused. Keys and sessions refer to it.
  UnixMs created_ms = 0;
  bool enabled = true;
  std::vector<std::string> attached;  ///< The ARNs of managed policies.
  NameValues inline_policies;
  std::string boundary;  ///< The ARN of a managed policy, or empty.
  NameValues tags;
  std::vector<std::string> groups;  ///< For a user: the ids of its groups.
  std::string trust_policy, description;
  std::uint32_t max_session_seconds = 3600;
  std::uint64_t generation = 0;  ///< Raising it ends all sessions.
  std::optional<LdapEntry> ldap = {};
  LoadLimit load_limit = {};  ///< Set from feature level 5 on. The members of a group share it.
};

/// An entity that is created with `ldap` gets such an id. Release 0.2.0 drops that member, but keeps the id.
inline constexpr std::string_view kLdapIdPrefix = "ALDP";
inline bool is_ldap_id(std::string_view id) { return id.starts_with(kLdapIdPrefix); }
/// Its name is then the DN that it had when it was stored.
inline bool is_ldap(const Entity& entity) { return is_ldap_id(entity.id); }
inline constexpr std::size_t kLdapNameBytesMax = 1024;

struct PolicyVersion {
  std::uint32_t number = 1;
  std::string document;
  UnixMs created_ms = 0;
};

/// A built-in one has the account "aws".
struct ManagedPolicy {
  std::string account, name;
  std::string path = "/";
  std::string id, description;
  UnixMs created_ms = 0;
  std::vector<PolicyVersion> versions;
  std::uint32_t default_version = 1;
  NameValues tags;
  std::uint32_t deleted_version_max = 0;  ///< Its number is not used again.
};

struct AccessKey {
  std::string id, secret;
  std::string account;
  std::string user;  ///< The user's id. Empty: the account's root.
  bool active = true;
  UnixMs created_ms = 0;
  UnixMs expires_ms = 0;  ///< 0: never.
  bool is_service_account = false;
  std::string policy;  ///< Limits a service account. Empty: it has all rights of its user.
  std::string name, description;
  bool is_suspended = false;  ///< Inactive only until its LDAP user returns. Any later `put` clears this.
};

/// The source of the policies of one client's tokens. The members are as in OidcProvider.
struct OidcClient {
  std::string id, policy_claim;
  std::vector<std::string> role_policies;
};

struct OidcProvider {
  std::string account;
  std::string url;  ///< The issuer.
  std::string id;
  UnixMs created_ms = 0;
  std::vector<std::string> client_ids, thumbprints;
  NameValues tags;
  /// The claim that names policies, for sessions without a role.
  std::string policy_claim;
  std::string ca_pem;
  /// Where this server reads the configuration document. Empty: below `url`.
  std::string discovery_url = {};
  std::string key_set = {};  ///< A JWK set that replaces those of the discovery.
  /// The policies of every session without a role, in place of the claim's.
  std::vector<std::string> role_policies = {};
  /// It comes from MinIO's variables and is not stored. `url` is then derived from `discovery_url`.
  bool is_configured = false;
  std::string group_claim = {};          ///< The claim that names groups, for sessions without a role.
  std::vector<OidcClient> clients = {};  ///< The clients with their own `policy_claim` and `role_policies`.
};

/// Whether the provider's tokens have rights without a role.
inline bool names_policies(const OidcProvider& provider) {
  return !provider.policy_claim.empty() || !provider.role_policies.empty() || !provider.group_claim.empty() ||
         !provider.clients.empty();
}

std::string arn_of(const Entity& entity);
std::string arn_of(const ManagedPolicy& policy);
std::string arn_of(const OidcProvider& provider);

}  // namespace firn::identity
