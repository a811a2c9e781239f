#include "identity_request.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/metadata_file.h"

namespace firn::server {

namespace json = boost::json;

namespace {

void note_body_targets(const IdentityRequest& request) {
  for (const char* name : {"user", "group", "role", "url", "enabled", "attach", "detach", "join", "add_members",
                           "remove_members", "level", "target", "prefix"}) {
    const json::value* const value = find_member(request.body, name);
    if (value == nullptr || *value == json::array()) continue;
    request.route.http.access->note_target(name, value->is_string() ? request.text(name) : json::serialize(*value));
  }
}

}  // namespace

Result<> IdentityRequest::expect(std::initializer_list<iceberg::Member> members) const {
  for (const auto& member : body) {
    const std::string_view name = member.key();
    if (std::ranges::count(members, name, &iceberg::Member::name) == 0) {
      return iceberg::invalid("The request has the unknown member \"{}\".", name);
    }
  }
  return iceberg::check_shape(body, "request", members);
}

std::string IdentityRequest::text(std::string_view member) const {
  return std::string(iceberg::optional_text(body, member).value_or(""));
}

std::vector<std::string> IdentityRequest::texts(std::string_view member) const {
  std::vector<std::string> values;
  for (const json::value& item : iceberg::items(body, member)) values.emplace_back(item.as_string());
  return values;
}

Result<IdentityRequest> identity_request(const RouteRequest& route, const identity::View& view) {
  IdentityRequest request{route, {}, std::string(identity::kDefaultAccount), system_clock_source().now_unix_ms()};
  if (const std::string name = route.http.parameter("account"); !name.empty()) {
    TRY_LET(const identity::Account account, find_account(view, name));
    request.account = account.id;
  }
  if (!route.http.body.empty()) {
    TRY_LET(request.body, iceberg::parse_json_object(route.http.body));
    note_body_targets(request);
  }
  return request;
}

Task<json::object> read_identities(const RouteRequest& route, identity::Directory& directory, IdentityRead* handler) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  co_return handler(request, *snapshot);
}

Task<json::object> edit_identities(const RouteRequest& route, identity::Directory& directory, IdentityEdit* handler) {
  json::object response;
  identity::Edit edit = [&](identity::Transaction& transaction) -> Result<> {
    TRY_LET(const IdentityRequest request, identity_request(route, transaction));
    TRY_LET(response, handler(request, transaction));
    return Unit{};
  };
  CO_TRY(co_await identity::change_as(directory, route.http.identity.principal, std::move(edit)));
  co_return response;
}

Result<identity::Account> find_account(const identity::View& view, std::string_view id_or_name) {
  if (const identity::Account* account = view.account(id_or_name)) return *account;
  for (const identity::Account* account : view.accounts()) {
    if (account->name == id_or_name) return *account;
  }
  return client_error(Errc::no_such_entity, "The account " + std::string(id_or_name) + " does not exist.");
}

json::array to_array(const std::vector<std::string>& texts) { return json::array(texts.begin(), texts.end()); }

json::array names_of(const std::vector<const identity::Entity*>& entities) {
  json::array names;
  for (const identity::Entity* entity : entities) names.emplace_back(entity->name);
  return names;
}

json::object key_json(const identity::View& view, const identity::AccessKey& key) {
  const identity::Entity* user = view.entity_by_id(key.user);
  return {{"access_key", key.id},
          {"account", key.account},
          {"user", user == nullptr ? "" : user->name},
          {"enabled", key.active},
          {"service_account", key.is_service_account},
          {"has_policy", !key.policy.empty()},
          {"description", key.description},
          {"created_unix_ms", key.created_ms},
          {"expires_unix_ms", key.expires_ms}};
}

}  // namespace firn::server
