#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "identity_request.h"

// The LDAP server's users and groups. Once added, they are managed like all others.

namespace firn::server {
namespace {

namespace json = boost::json;

/// A DN may contain a slash, so it is no path segment.
Result<std::string> ldap_name(const RouteRequest& request, const ldap::Server* server) {
  if (server == nullptr) return ldap::not_configured();
  std::string name = request.http.parameter("name");
  if (name.empty()) return iceberg::invalid("The parameter \"name\" is missing.");
  return name;
}

/// An administrator may see why the server is unavailable.
template <class T>
Result<T> with_cause(Result<T> result) {
  if (result.code() != Errc::identity_provider_unavailable) return result;
  return client_error(result.error().code, "The LDAP server is unavailable: " + result.error().detail);
}

Task<json::object> store_ldap_entity(const RouteRequest& request, identity::Directory& directory,
                                     std::function<Result<identity::Entity>(identity::Transaction&)> put) {
  json::object added;
  identity::Edit edit = [&](identity::Transaction& transaction) -> Result<> {
    TRY_LET(const identity::Entity entity, put(transaction));
    added = {{"name", entity.name}, {"arn", arn_of(entity)}};
    return Unit{};
  };
  CO_TRY(co_await identity::change_as(directory, request.http.identity.principal, std::move(edit)));
  co_return added;
}

}  // namespace

Task<json::object> check_ldap_user(const RouteRequest& request, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const ldap::Person person, with_cause(co_await server->find_user(std::move(name))));
  co_return json::object{{"name", person.dn}, {"login", person.login}, {"groups", to_array(person.groups)}};
}

Task<json::object> add_ldap_user(const RouteRequest& request, identity::Directory& directory, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const ldap::Person person, with_cause(co_await server->find_user(std::move(name))));
  const auto put = [&person](identity::Transaction& changes) { return ldap::put_user(changes, person); };
  co_return co_await store_ldap_entity(request, directory, put);
}

Task<json::object> add_ldap_group(const RouteRequest& request, identity::Directory& directory, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const std::string dn, with_cause(co_await server->find_group(std::move(name))));
  const auto put = [&dn](identity::Transaction& changes) { return ldap::put_group(changes, dn); };
  co_return co_await store_ldap_entity(request, directory, put);
}

}  // namespace firn::server
