#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/gateway/service.h"
#include "firn/identity/edits.h"

// The request as handlers see it, and MinIO's conventions for JSON, times and errors.

namespace firn::minio_admin {

namespace json = boost::json;

/// MinIO has one namespace of identities, which is the default account here.
inline const std::string& the_account() {
  static const std::string account(identity::kDefaultAccount);
  return account;
}

struct Call {
  const gateway::ServiceRequest& http;
  json::object body = {};  ///< Decrypted. Empty if the route has no JSON body.
  json::array list = {};   ///< In place of `body`, if that is a list.
  bool is_ldap = false;    ///< The request names LDAP's users and groups, by a DN in any spelling or a login name.
  identity::Edit first_edit = {};  ///< If set, it runs before the route's edit, in the same transaction.

  const identity::Principal& caller() const { return *http.identity.principal; }
  /// Whether a name in the request stands for the caller, as an empty one does.
  bool names_caller(const std::string& name) const;
  /// The user or group that the request means by `name`. Null if there is none.
  const identity::Entity* find(const identity::View& view, identity::EntityKind kind, std::string_view name) const;
  /// The same, or else kNoSuchUser or kNoSuchGroup.
  Result<identity::Entity> require(const identity::View& view, identity::EntityKind kind, std::string_view name) const;
  /// Empty if absent.
  std::string parameter(std::string_view name) const;
  std::vector<std::string> parameters(std::string_view name) const;
};

/// One of MinIO's error codes.
struct Failure {
  std::string_view code;
  unsigned status;
};
inline constexpr Failure kNoSuchUser{"XMinioAdminNoSuchUser", 404}, kNoSuchGroup{"XMinioAdminNoSuchGroup", 404},
    kNoSuchPolicy{"XMinioAdminNoSuchPolicy", 404}, kNoSuchAccessKey{"XMinioAdminNoSuchAccessKey", 404},
    kNoSuchServiceAccount{"XMinioInvalidIAMCredentials", 404}, kGroupNotEmpty{"XMinioAdminGroupNotEmpty", 400},
    kAlreadyApplied{"XMinioAdminPolicyChangeAlreadyApplied", 400}, kPolicyInUse{"XMinioIAMPolicyInUse", 400},
    kKeyTaken{"XMinioIAMServiceAccountNotAllowed", 400}, kNotAllowed{"XMinioIAMActionNotAllowed", 403};

/// An Errc::invalid_request that `failure_of` recognises.
Error fail(const Failure& failure, std::string message);
const Failure* failure_of(const Error& error);
/// Errc::invalid_argument.
Error invalid(std::string message);

/// Errc::invalid_argument unless `text` is a JSON object within the limits of depth and number of values.
Result<json::object> parse_object(std::string_view text);
/// The same for a JSON array.
Result<json::array> parse_list(std::string_view text);

// A member that is absent or null is empty. One of another type is Errc::invalid_argument.
Result<std::string> text_at(const json::object& object, std::string_view name);
Result<bool> flag_at(const json::object& object, std::string_view name);
Result<std::uint64_t> number_at(const json::object& object, std::string_view name);
Result<std::vector<std::string>> texts_at(const json::object& object, std::string_view name);
/// An expiry. 0 stands for never, which MinIO writes as the year 1 or 1970.
Result<std::optional<UnixMs>> expiry_at(const json::object& object, std::string_view name);
/// A service account's policy, marked as MinIO's. The empty text stands for the parent's rights, which MinIO writes as
/// a blank policy.
Result<std::optional<std::string>> policy_at(const json::object& object, std::string_view name);

/// A stored policy as MinIO's clients expect it, without the mark of its dialect.
Result<json::object> policy_json(std::string_view document);

json::array to_array(const std::vector<std::string>& texts);
/// MinIO lists policies as "a,b".
std::string join_names(const std::vector<std::string>& names);
std::vector<std::string> split_names(std::string_view names);

// MinIO's names are case-sensitive, so these find no record whose name differs in case.
const identity::Entity* find_entity(const identity::View& view, identity::EntityKind kind, std::string_view name);
const identity::ManagedPolicy* find_policy(const identity::View& view, std::string_view name);
/// kNoSuchUser or kNoSuchGroup.
Result<identity::Entity> entity_named(const identity::View& view, identity::EntityKind kind, std::string_view name);
/// kNoSuchPolicy.
Result<identity::ManagedPolicy> policy_named(const identity::View& view, std::string_view name);

}  // namespace firn::minio_admin
