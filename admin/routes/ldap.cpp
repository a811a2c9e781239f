#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "firn/ldap/lookup.h"
#include "firn/ldap/sync_job.h"
#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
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

Task<json::object> check_ldap_user(const RouteRequest& request, identity::Directory& directory, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const ldap::Person person, with_cause(co_await ldap::look_up_user(*server, *snapshot, std::move(name))));
  json::array groups;
  for (const ldap::Group& group : person.groups) groups.emplace_back(group.dn);
  json::object found{{"name", person.dn}, {"login", person.login}, {"groups", std::move(groups)}};
  const identity::Entity* const user = ldap::find_stored(*snapshot, identity::EntityKind::user, person);
  if (user != nullptr && user->name != person.dn) found["stored_name"] = user->name;
  if (person.is_state_hidden) {
    found["warnings"].emplace_array().emplace_back(
        "The search account cannot read userAccountControl or accountExpires, so a closed account may keep its keys.");
  }
  co_return found;
}

Task<json::object> add_ldap_user(const RouteRequest& request, identity::Directory& directory, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const ldap::Person person, with_cause(co_await ldap::look_up_user(*server, *snapshot, std::move(name))));
  const auto put = [&person](identity::Transaction& changes) { return ldap::put_user(changes, person); };
  co_return co_await store_ldap_entity(request, directory, put);
}

Task<json::object> add_ldap_group(const RouteRequest& request, identity::Directory& directory, ldap::Server* server) {
  CO_TRY_LET(std::string name, ldap_name(request, server));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const ldap::Group group, with_cause(co_await ldap::look_up_group(*server, *snapshot, std::move(name))));
  const bool includes = request.http.parameter("primary-members") == "true";
  if (includes) CO_TRY(request.http.access->check_policies("firn:AddGroup", {.part = "iam:AddUserToGroup"}));
  const auto primary = includes ? ldap::PrimaryMembers::include : ldap::PrimaryMembers::if_new;
  const auto put = [&](identity::Transaction& changes) { return ldap::put_group(changes, group, primary); };
  co_return co_await store_ldap_entity(request, directory, put);
}

Task<json::object> confirm_ldap_removals(const RouteRequest& request, Node& node, ldap::Server* server) {
  if (server == nullptr) co_return ldap::not_configured();
  CO_TRY(identity::check_may_edit(*request.http.identity.principal));
  CO_TRY_LET(const std::size_t users, co_await ldap::confirm_removals(node.services().metadata));
  node.jobs().runner().wake(ldap::kSyncJob);
  co_return json::object{{"users", users}};
}

}  // namespace firn::server
