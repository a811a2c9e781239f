#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/json_shape.h"
#include "firn/identity/edits.h"
#include "route.h"

// The handlers of identity routes are plain functions of a view or a transaction. They are run from here.

namespace firn::server {

struct IdentityRequest {
  const RouteRequest& route;
  boost::json::object body;
  std::string account;  ///< The id of the account that the parameter "account" names, or of the default account.
  UnixMs now = 0;

  const std::string& name() const { return route.path.name; }
  const identity::Principal& caller() const { return *route.http.identity.principal; }

  /// Checks the types of the body's members. Rejects unknown ones, as a misspelled limit would be lost.
  Result<> expect(std::initializer_list<iceberg::Member> members) const;
  /// The route's `action` covers several rights. Errc::access_denied if a Deny names the one in use.
  Result<> check_part(std::string_view action, std::string_view part) const {
    return route.http.access->check_policies(action, {.part = part});
  }
  // These read members that `expect` has checked. An absent one is empty.
  bool has(std::string_view member) const { return find_member(body, member) != nullptr; }
  bool flag(std::string_view member) const { return iceberg::flag(body, member); }
  std::string text(std::string_view member) const;
  std::vector<std::string> texts(std::string_view member) const;
};

using JsonResult = Result<boost::json::object>;
using IdentityRead = JsonResult(const IdentityRequest&, const identity::View&);
/// May run more than once.
using IdentityEdit = JsonResult(const IdentityRequest&, identity::Transaction&);

Result<IdentityRequest> identity_request(const RouteRequest& route, const identity::View& view);
Task<boost::json::object> read_identities(const RouteRequest& route, identity::Directory& directory,
                                          IdentityRead* handler);
Task<boost::json::object> edit_identities(const RouteRequest& route, identity::Directory& directory,
                                          IdentityEdit* handler);

/// By id or name. Errc::no_such_entity.
Result<identity::Account> find_account(const identity::View& view, std::string_view id_or_name);

boost::json::array to_array(const std::vector<std::string>& texts);
boost::json::array names_of(const std::vector<const identity::Entity*>& entities);
/// Without the secret.
boost::json::object key_json(const identity::View& view, const identity::AccessKey& key);

}  // namespace firn::server
