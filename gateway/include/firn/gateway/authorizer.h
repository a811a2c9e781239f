#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn::identity {
struct Principal;
}
namespace firn::metadata {
struct Object;
}
namespace firn::policy {
class Policy;
}

namespace firn::gateway {

using TextPairs = std::vector<std::pair<std::string, std::string>>;

/// The authenticated sender of a request. All fields are empty for an anonymous request.
struct Identity {
  std::string access_key;
  std::string canonical_id;  ///< The account's owner id, which S3 shows in listings and ACLs.
  std::string display_name;
  std::shared_ptr<const identity::Principal> principal = {};

  bool anonymous() const { return access_key.empty(); }
};

/// The target of an action.
struct Resource {
  std::string_view bucket;  ///< Empty for actions on the whole store.
  /// An object key for "s3:" actions; otherwise the service defines it. Empty for the bucket itself.
  std::string_view name;
  /// The question is whether the action could be allowed on anything below `name`, or without a bucket in any bucket.
  /// Each resource is checked afterwards, as the keys of DeleteObjects are.
  bool any_key = false;
  std::string_view arn = {};                 ///< For IAM and STS, in place of `bucket` and `name`.
  const policy::Policy* trust = nullptr;     ///< The trust policy of the role that `arn` names.
  const metadata::Object* object = nullptr;  ///< The version in question, for its tags, owner and ACL.
  const TextPairs* context = nullptr;        ///< Further condition keys, in lower case. A key may repeat.
  /// The action covers several rights, and the request uses this one. A Deny of any of its names denies.
  std::string_view part = {};
  /// The question is whether a Deny covers the resource for every request of the caller. No Allow is needed.
  bool only_deny = false;
  /// The former `name`. The question is whether the caller gains nothing by the rename.
  std::string_view renamed_from = {};
  bool all_below = false;        ///< `name` is a prefix of tables or namespaces, all of which must allow the action.
  bool only_table_deny = false;  ///< The question is whether a Deny that names tables applies. No Allow is needed.
  bool any_request = false;      ///< The question is whether some request of the caller could meet the conditions.
};

/// The rights of one request: its principal and condition keys, and the policies as they were when it began.
/// `action` is an IAM action name such as "s3:GetObject". A denial is Errc::access_denied.
class Access {
 public:
  virtual ~Access() = default;
  /// Asks the policies, and then the external authoriser if there is one. On the request's io thread.
  virtual Task<> check(std::string_view action, Resource resource) = 0;
  /// Asks the policies alone, without waiting. Denies for a bucket that no `check` has named before. It does not look
  /// up the table of a key, so it must not be the only check of access to an object. Any thread.
  virtual Result<> check_policies(std::string_view action, const Resource& resource) const = 0;
  /// Names something that the request acts on, for the audit log. Ignores an empty value. Never pass a secret.
  virtual void note_target(std::string_view name, std::string_view value) = 0;
};

}  // namespace firn::gateway
