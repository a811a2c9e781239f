#pragma once

#include <string>
#include <string_view>

namespace firn::gateway {

/// The authenticated sender of a request. All fields are empty for an anonymous request.
struct Identity {
  std::string access_key;
  std::string canonical_id;  ///< The owner id S3 shows in listings and ACLs.
  std::string display_name;

  bool anonymous() const { return access_key.empty(); }
};

/// The target of an action.
struct Resource {
  std::string_view bucket;  ///< Empty for actions on the whole store.
  /// An object key for "s3:" actions; otherwise the service defines it. Empty for the bucket itself.
  std::string_view name;
  /// The keys are in a body that is not read yet (DeleteObjects). The question is whether the action could be allowed
  /// on any key. Each key is checked afterwards.
  bool any_key = false;
};

/// Decides every S3 operation, admin route and mounted route before its handler runs.
///
/// Threads: any io thread, concurrently. Must not block.
class Authorizer {
 public:
  virtual ~Authorizer() = default;
  /// `action` is an IAM action name such as "s3:GetObject".
  virtual bool allows(const Identity& principal, std::string_view action, const Resource& resource) const = 0;
};

/// Allows the root credential everything and everyone else nothing.
const Authorizer& root_only_authorizer();

}  // namespace firn::gateway
