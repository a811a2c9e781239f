#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/federation/federation.h"
#include "firn/gateway/bucket_access.h"
#include "firn/identity/sessions.h"
#include "firn/objects/store.h"
#include "identity_request.h"

// Accounts, and their OpenID Connect providers.

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::Account;
using identity::EntityKind;
using identity::OidcProvider;
using identity::Transaction;
using identity::View;

json::object account_json(const Account& account) {
  return {{"name", account.name},
          {"id", account.id},
          {"email", account.email},
          {"canonical_id", account.canonical_id},
          {"created_unix_ms", account.created_ms}};
}

/// Errc::delete_conflict, naming the first bucket that the account owns.
Task<> check_owns_no_bucket(objects::Store& store, const Account& account) {
  constexpr std::size_t kPage = 1'000;
  for (std::string after;;) {
    CO_TRY_LET(const auto page, co_await store.metadata().list_buckets(after, "", kPage));
    for (const metadata::Bucket& bucket : page) {
      const auto settings = co_await store.settings().read(bucket.id);
      if (settings.code() == Errc::no_such_bucket) continue;
      if (!settings) co_return settings.error();
      CO_TRY_LET(const gateway::BucketAccess* access, gateway::bucket_access(**settings, bucket.name));
      if (access->owner_account() == account.id) {
        co_return client_error(Errc::delete_conflict,
                               "The account " + account.name + " owns the bucket " + bucket.name + ".");
      }
    }
    if (page.size() < kPage) co_return Unit{};
    after = page.back().name;
  }
}

JsonResult remove_account_record(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(const Account account, find_account(transaction, request.name()));
  TRY(transaction.remove(account));
  return account_json(account);
}

json::object provider_json(const OidcProvider& provider) {
  json::array clients;
  for (const std::string& id : provider.client_ids) {
    const identity::OidcClient client = identity::client_of(provider, id);
    clients.push_back(json::object{
        {"id", id}, {"policy_claim", client.policy_claim}, {"role_policies", to_array(client.role_policies)}});
  }
  return {{"url", provider.url},
          {"arn", arn_of(provider)},
          {"client_ids", to_array(provider.client_ids)},
          {"policy_claim", provider.policy_claim},
          {"group_claim", provider.group_claim},
          {"clients", std::move(clients)},
          {"has_ca", !provider.ca_pem.empty()},
          {"discovery_url", provider.discovery_url},
          {"has_keys", !provider.key_set.empty()},
          {"role_policies", to_array(provider.role_policies)},
          {"from_settings", provider.is_configured},
          {"created_unix_ms", provider.created_ms}};
}

Result<OidcProvider> find_provider(const IdentityRequest& request, const View& view, const std::string& url) {
  for (const OidcProvider* provider : view.providers(request.account)) {
    if (provider->url == url) return *provider;
  }
  return client_error(Errc::no_such_entity, "No provider has the URL " + url + ".");
}

}  // namespace

JsonResult list_accounts(const IdentityRequest& /*request*/, const View& view) {
  json::array rows;
  for (const Account* account : view.accounts()) rows.push_back(account_json(*account));
  return json::object{{"accounts", std::move(rows)}};
}

JsonResult show_account(const IdentityRequest& request, const View& view) {
  TRY_LET(const Account account, find_account(view, request.name()));
  json::object shown = account_json(account);
  for (const EntityKind kind : {EntityKind::user, EntityKind::group, EntityKind::role}) {
    shown[std::string(name_of(kind)) + "s"] = view.entities(kind, account.id).size();
  }
  json::array keys;
  for (const identity::AccessKey* key : view.keys(account.id, "")) keys.push_back(key_json(view, *key));
  shown["keys"] = std::move(keys);
  return shown;
}

JsonResult add_account(const IdentityRequest& request, Transaction& transaction) {
  TRY(request.expect({{"email", Shape::string, kOptional}, {"id", Shape::string, kOptional}}));
  const std::string id = request.text("id");
  for (const std::string& taken : {request.name(), id}) {
    if (!taken.empty() && find_account(transaction, taken)) {
      return client_error(Errc::entity_already_exists, "The account " + taken + " already exists.");
    }
  }
  Account account{.id = id, .name = request.name(), .email = request.text("email")};
  TRY_LET(account, transaction.put(std::move(account)));
  TRY_LET(const identity::AccessKey key, transaction.put(identity::AccessKey{.account = account.id}));
  json::object added = account_json(account);
  added["access_key"] = key.id;
  added["secret_key"] = key.secret;
  return added;
}

Task<json::object> remove_account(const RouteRequest& request, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const Account account, find_account(*snapshot, request.path.name));
  if (account.id == identity::kDefaultAccount) co_return iceberg::invalid("The default account cannot be removed.");
  CO_TRY(co_await check_owns_no_bucket(store, account));
  RouteRequest by_id = request;
  by_id.path.name = account.id;
  co_return co_await edit_identities(by_id, directory, remove_account_record);
}

JsonResult list_providers(const IdentityRequest& request, const View& view) {
  json::array rows;
  for (const OidcProvider* provider : view.providers(request.account)) rows.push_back(provider_json(*provider));
  return json::object{{"providers", std::move(rows)}};
}

JsonResult show_provider(const IdentityRequest& request, const View& view) {
  TRY_LET(const OidcProvider provider, find_provider(request, view, request.route.http.parameter("url")));
  return provider_json(provider);
}

JsonResult add_provider(const IdentityRequest& request, Transaction& transaction) {
  TRY(request.expect({{"url", Shape::string},
                      {"client_ids", Shape::string_list},
                      {"policy_claim", Shape::string, kOptional},
                      {"group_claim", Shape::string, kOptional},
                      {"ca_pem", Shape::string, kOptional},
                      {"discovery_url", Shape::string, kOptional},
                      {"keys", Shape::string, kOptional},
                      {"replace", Shape::boolean, kOptional}}));
  OidcProvider provider{.account = request.account, .url = request.text("url")};
  if (request.flag("replace")) provider = find_provider(request, transaction, provider.url).value_or(provider);
  const auto is_new = [&](const std::string& id) { return std::ranges::count(provider.client_ids, id) == 0; };
  if (!provider.role_policies.empty() && std::ranges::any_of(request.texts("client_ids"), is_new)) {
    // The role policies were meant for the clients so far.
    std::vector<identity::OidcClient> clients;
    clients.reserve(provider.client_ids.size());
    for (const std::string& id : provider.client_ids) clients.push_back(identity::client_of(provider, id));
    provider.clients = std::move(clients);
    provider.role_policies.clear();
  }
  provider.client_ids = request.texts("client_ids");
  std::erase_if(provider.clients, [&](const identity::OidcClient& client) { return is_new(client.id); });
  provider.policy_claim = request.text("policy_claim");
  provider.group_claim = request.text("group_claim");
  // A provider from MinIO's variables keeps each client's role policies.
  for (identity::OidcClient& client : provider.clients) client.policy_claim = provider.policy_claim;
  provider.ca_pem = request.text("ca_pem");
  provider.discovery_url = request.text("discovery_url");
  provider.key_set = request.text("keys");
  if (request.has("keys") && !federation::has_usable_key(provider.key_set)) {
    return iceberg::invalid("The keys must be a JWK set with an EC key, or an RSA key of at least 2,048 bits.");
  }
  TRY_LET(provider, transaction.put(std::move(provider)));
  return provider_json(provider);
}

JsonResult remove_provider(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(const OidcProvider provider, find_provider(request, transaction, request.route.http.parameter("url")));
  TRY(transaction.remove(provider));
  return provider_json(provider);
}

JsonResult end_provider_sessions(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(const OidcProvider provider, find_provider(request, transaction, request.route.http.parameter("url")));
  const std::string user = request.route.http.parameter("user");
  TRY(transaction.end_sessions(provider, user));
  return json::object{{"url", provider.url}, {"user", user}};
}

}  // namespace firn::server
