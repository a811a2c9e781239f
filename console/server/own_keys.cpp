#include "own_keys.h"

#include <fmt/format.h>

#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"

namespace firn::console {
namespace {

using identity::AccessKey;

/// Enough for a person's machines and notebooks. Every node keeps all keys in memory.
constexpr std::size_t kOwnKeysMax = 20;
constexpr std::string_view kListOwn = "admin:ListServiceAccounts", kCreateOwn = "admin:CreateServiceAccount",
                           kRemoveOwn = "admin:RemoveServiceAccount";

/// The condition key with which a policy limits the lifetime of service accounts.
gateway::TextPairs lifetime_key(std::int32_t seconds) { return {{"svc:durationseconds", std::to_string(seconds)}}; }

std::vector<const AccessKey*> service_accounts_of(const identity::View& view, const identity::Principal& user) {
  std::vector<const AccessKey*> keys = view.keys(user.account, user.id);
  std::erase_if(keys, [](const AccessKey* key) { return !key->is_service_account; });
  return keys;
}

boost::json::object own_key_json(const AccessKey& key) {
  return {{"access_key", key.id},
          {"enabled", key.active},
          {"description", key.description},
          {"created_unix_ms", key.created_ms},
          {"expires_unix_ms", key.expires_ms}};
}

}  // namespace

Result<> OwnKeys::check_offered(const identity::Principal& caller) const {
  const auto denied = [](std::string message) { return client_error(Errc::access_denied, std::move(message)); };
  if (!is_enabled_) return denied("Users manage their own keys here only if the server has --console-own-keys.");
  if (caller.subject != identity::Subject::user) return denied("Only users have keys of their own.");
  // A new key would have neither the policy nor the expiry of such a caller.
  if (identity::is_derived(caller)) return denied("A service account or temporary credentials cannot manage keys.");
  return {};
}

Task<> OwnKeys::authorize(gateway::Access& access, const identity::Principal& caller, std::string_view action,
                          gateway::TextPairs context) const {
  CO_TRY(check_offered(caller));
  const gateway::Resource own{.arn = caller.arn, .context = &context};
  co_return co_await access.check(action, own);
}

boost::json::array OwnKeys::usable_actions(const gateway::Access& access, const identity::Principal& caller) const {
  boost::json::array actions;
  const gateway::TextPairs shortest = lifetime_key(0);
  const auto offer = [&](std::string_view action) {
    if (access.check_policies(action, {.arn = caller.arn, .context = &shortest})) actions.emplace_back(action);
  };
  if (check_offered(caller)) {
    for (const std::string_view action : {kListOwn, kCreateOwn, kRemoveOwn}) offer(action);
  }
  if (caller.subject == identity::Subject::role || caller.subject == identity::Subject::web_identity) return actions;
  offer("iam:ListAccessKeys");
  if (identity::is_derived(caller)) return actions;
  for (const std::string_view action : {"iam:CreateAccessKey", "iam:UpdateAccessKey", "iam:DeleteAccessKey"}) {
    offer(action);
  }
  return actions;
}

Task<boost::json::object> OwnKeys::list(gateway::Access& access, identity::PrincipalPtr caller) {
  CO_TRY(co_await authorize(access, *caller, kListOwn));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
  boost::json::object listed;
  boost::json::array& rows = listed["keys"].emplace_array();
  for (const AccessKey* const key : service_accounts_of(*snapshot, *caller)) rows.push_back(own_key_json(*key));
  co_return listed;
}

Task<boost::json::object> OwnKeys::create(gateway::ConsoleRequest& request, identity::PrincipalPtr caller,
                                          boost::json::object body) {
  body.emplace("description", "");
  body.emplace("expires_in_seconds", 0);
  const auto description = find_string(body, "description");
  const std::int32_t seconds = find_integer<std::int32_t>(body, "expires_in_seconds").value_or(-1);
  // An ignored member, such as a policy, would give a wider key than its sender expects.
  if (!description || seconds < 0 || body.size() != 2) {
    co_return client_error(Errc::invalid_argument,
                           "A key takes only a description, and expires_in_seconds from 0 (never) to 2147483647.");
  }
  const gateway::TextPairs lifetime = lifetime_key(seconds == 0 ? std::numeric_limits<std::int32_t>::max() : seconds);
  CO_TRY(co_await authorize(request.access(), *caller, kCreateOwn, lifetime));
  const AccessKey wanted{.account = caller->account,
                         .user = caller->id,
                         .expires_ms = seconds == 0 ? 0 : request.received_ms() + UnixMs{seconds} * 1000,
                         .is_service_account = true,
                         .description = std::string(*description)};
  // A key without a user would be the root's.
  CO_TRY(FIRN_INVARIANT(!wanted.user.empty() && caller->session.limits.empty()));
  AccessKey key;
  const identity::Edit add = [&](identity::Transaction& transaction) -> Result<> {
    if (service_accounts_of(transaction, *caller).size() >= kOwnKeysMax) {
      return client_error(Errc::limit_exceeded, fmt::format("You can have {} keys. Remove one first.", kOwnKeysMax));
    }
    TRY_LET(key, transaction.put(wanted));
    return Unit{};
  };
  CO_TRY(co_await directory_.change(add));
  request.access().note_target("accessKey", key.id);
  boost::json::object created = own_key_json(key);
  created["secret_key"] = key.secret;
  co_return created;
}

Task<> OwnKeys::remove(gateway::Access& access, identity::PrincipalPtr caller, std::string id) {
  CO_TRY(co_await authorize(access, *caller, kRemoveOwn));
  access.note_target("accessKey", id);
  const identity::Edit erase = [&](identity::Transaction& transaction) -> Result<> {
    for (const AccessKey* const key : service_accounts_of(transaction, *caller)) {
      if (key->id == id) return transaction.remove(AccessKey(*key));
    }
    return client_error(Errc::no_such_entity, "You have no such key.");
  };
  co_return co_await directory_.change(erase);
}

}  // namespace firn::console
