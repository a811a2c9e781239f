#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>

#include "firn/gateway/console.h"
#include "firn/identity/directory.h"

namespace firn::console {

/// The caller's own keys, which are service accounts of its user without a policy. Each call needs no Allow, but obeys
/// a Deny, a boundary and the external authoriser. Errors: access_denied, and those of `Directory::change`.
class OwnKeys {
 public:
  /// `is_enabled` is the setting console-own-keys. The directory must outlive this.
  OwnKeys(identity::Directory& directory, bool is_enabled) : directory_(directory), is_enabled_(is_enabled) {}

  /// The actions on its own keys that the caller can use: the "admin:" ones of this class, and those of the IAM API.
  boost::json::array usable_actions(const gateway::Access& access, const identity::Principal& caller) const;

  Task<boost::json::object> list(gateway::Access& access, identity::PrincipalPtr caller);
  /// `body` may have "description" and "expires_in_seconds". Errc::invalid_argument, limit_exceeded.
  Task<boost::json::object> create(gateway::ConsoleRequest& request, identity::PrincipalPtr caller,
                                   boost::json::object body);
  /// Errc::no_such_entity, also for the key of another user.
  Task<> remove(gateway::Access& access, identity::PrincipalPtr caller, std::string id);

 private:
  Result<> check_offered(const identity::Principal& caller) const;
  Task<> authorize(gateway::Access& access, const identity::Principal& caller, std::string_view action,
                   gateway::TextPairs context = {}) const;

  identity::Directory& directory_;
  const bool is_enabled_;
};

}  // namespace firn::console
