#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "identity_request.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::AccessKey;
using identity::EntityKind;
using identity::Transaction;
using identity::View;

/// Key ids are unique across accounts.
Result<AccessKey> named_key(const IdentityRequest& request, const View& view) {
  if (const AccessKey* key = view.key(request.name())) return *key;
  return client_error(Errc::no_such_entity, "The access key " + request.name() + " does not exist.");
}

json::object key_details(const View& view, const AccessKey& key) {
  json::object shown = key_json(view, key);
  shown["policy"] = key.policy;
  return shown;
}

Result<> set_key_fields(const IdentityRequest& request, AccessKey& key) {
  constexpr std::int64_t kLifetimeSecondsMax = std::int64_t{100} * 365 * 86'400;
  if (request.has("enabled")) key.active = request.flag("enabled");
  if (request.has("description")) key.description = request.text("description");
  if (request.has("policy")) key.policy = request.text("policy");
  if (const auto seconds = iceberg::optional_number(request.body, "expires_in_seconds")) {
    if (*seconds > kLifetimeSecondsMax) return iceberg::invalid("A key expires within 100 years, or never.");
    key.expires_ms = *seconds == 0 ? 0 : request.now + *seconds * 1000;
  }
  // A user's own key can create service accounts, which would escape its limits.
  if (!key.is_service_account && (!key.policy.empty() || key.expires_ms != 0)) {
    return iceberg::invalid("Only a service account can have a policy or an expiry.");
  }
  return Unit{};
}

}  // namespace

JsonResult list_keys(const IdentityRequest& request, const View& view) {
  std::vector<std::string> owners;
  if (const std::string name = request.route.http.parameter("user"); !name.empty()) {
    TRY_LET(const identity::Entity user, require_entity(view, EntityKind::user, request.account, name));
    owners.push_back(user.id);
  } else {
    owners.emplace_back();
    for (const auto* user : view.entities(EntityKind::user, request.account)) owners.push_back(user->id);
  }
  json::array rows;
  for (const std::string& owner : owners) {
    for (const AccessKey* key : view.keys(request.account, owner)) rows.push_back(key_json(view, *key));
  }
  return json::object{{"keys", std::move(rows)}};
}

JsonResult show_key(const IdentityRequest& request, const View& view) {
  TRY_LET(const AccessKey key, named_key(request, view));
  return key_details(view, key);
}

JsonResult add_key(const IdentityRequest& request, Transaction& transaction) {
  TRY(request.expect({{"user", Shape::string, kOptional},
                      {"root", Shape::boolean, kOptional},
                      {"service_account", Shape::boolean, kOptional},
                      {"policy", Shape::string, kOptional},
                      {"expires_in_seconds", Shape::count, kOptional},
                      {"description", Shape::string, kOptional}}));
  if (request.text("user").empty() != request.flag("root")) return iceberg::invalid("Name either a user or the root.");
  AccessKey key{.account = request.account, .is_service_account = request.flag("service_account")};
  if (!request.flag("root")) {
    TRY_LET(const auto user, require_entity(transaction, EntityKind::user, request.account, request.text("user")));
    key.user = user.id;
  }
  TRY(check_key_owner(request.caller(), key));
  TRY(set_key_fields(request, key));
  TRY_LET(key, transaction.put(std::move(key)));
  json::object added = key_details(transaction, key);
  added["secret_key"] = key.secret;
  return added;
}

JsonResult change_key(const IdentityRequest& request, Transaction& transaction) {
  TRY(request.expect({{"enabled", Shape::boolean, kOptional},
                      {"policy", Shape::string, kOptional},
                      {"expires_in_seconds", Shape::count, kOptional},
                      {"description", Shape::string, kOptional}}));
  TRY_LET(AccessKey key, named_key(request, transaction));
  TRY(check_key_owner(request.caller(), key));
  TRY(set_key_fields(request, key));
  TRY_LET(key, transaction.put(std::move(key)));
  return key_details(transaction, key);
}

JsonResult remove_key(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(const AccessKey key, named_key(request, transaction));
  TRY(check_key_owner(request.caller(), key));
  TRY(transaction.remove(key));
  return json::object{{"access_key", key.id}};
}

}  // namespace firn::server
