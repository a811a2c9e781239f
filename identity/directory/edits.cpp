#include "firn/identity/edits.h"

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/identity/decision.h"
#include "firn/identity/sessions.h"

namespace firn::identity {
namespace {

class NoContext final : public policy::Context {
 public:
  void find(std::string_view /*key*/, std::vector<std::string>& /*values*/) const override {}
};

/// Asks with a wildcard as the action and resource, which only a statement with that wildcard matches.
bool has_all(const Principal& principal, std::string_view actions) {
  const NoContext context;
  return decide(&principal, {actions, "arn:aws:s3:::*", context}, {}).allowed;
}

void append_policy(const ManagedPolicy* policy, std::vector<std::string>& facts) {
  facts.emplace_back(policy == nullptr ? std::string_view() : document_of(*policy));
}

void append_rights(const View& view, const Entity& entity, std::vector<std::string>& facts) {
  facts.insert(facts.end(), {entity.id, entity.enabled ? "enabled" : "disabled", entity.boundary, entity.trust_policy});
  for (const std::string& arn : entity.attached) append_policy(view.policy(arn), facts);
  for (const auto& [name, document] : entity.inline_policies) facts.push_back(document);
}

/// Everything that the rights and the lifetime of a credential depend on.
std::vector<std::string> basis_of(const View& view, const Session& session) {
  std::vector<std::string> facts;
  if (const AccessKey* key = view.key(session.parent_key)) {
    facts = {key->secret, key->policy, std::to_string(key->expires_ms)};
  }
  for (const std::string& name : session.policy_names) append_policy(view.policy_by_name(session.account, name), facts);
  for (const Entity* group : claimed_groups(view, session)) append_rights(view, *group, facts);
  if (const Entity* entity = view.entity_by_id(session.id)) {
    append_rights(view, *entity, facts);
    for (const std::string& id : entity->groups) {
      if (const Entity* group = view.entity_by_id(id)) append_rights(view, *group, facts);
    }
  }
  return facts;
}

Result<> edit_as(const Principal& caller, const Edit& edit, Transaction& transaction) {
  if (!is_derived(caller)) return edit(transaction);
  const std::vector<std::string> before = basis_of(transaction, caller.session);
  TRY(edit(transaction));
  if (basis_of(transaction, caller.session) == before) return Unit{};
  return client_error(Errc::access_denied,
                      "A service account or temporary credentials cannot change their own key or policies.");
}

Error missing(std::string_view kind, std::string_view name) {
  return client_error(Errc::no_such_entity, "The " + std::string(kind) + " " + std::string(name) + " does not exist.");
}

}  // namespace

bool is_derived(const Principal& principal) {
  const Session& session = principal.session;
  const bool is_sign_in =
      is_ldap_id(session.id) && session.parent_key.empty() && session.limits.empty() && !session.table;
  return principal.is_service_account || (principal.is_temporary() && !is_sign_in);
}

Result<> check_may_edit(const Principal& caller) {
  if (!is_derived(caller)) return Unit{};
  const bool limited = !caller.limits.empty() || caller.session.table.has_value();
  if (!limited && has_all(caller, "s3:*") && (has_all(caller, "admin:*") || has_all(caller, "firn:*"))) return Unit{};
  return client_error(Errc::access_denied,
                      "A service account or temporary credentials can change identities only if they belong to an "
                      "administrator and have no policy of their own.");
}

Task<> change_as(Directory& directory, PrincipalPtr caller, Edit edit) {
  CO_TRY(check_may_edit(*caller));
  Edit guarded = [&caller, &edit](Transaction& transaction) { return edit_as(*caller, edit, transaction); };
  co_return co_await directory.change(std::move(guarded));
}

Task<> rehearse_as(Directory& directory, PrincipalPtr caller, Edit edit) {
  CO_TRY(check_may_edit(*caller));
  bool passed = false;
  Edit discarded = [&](Transaction& transaction) -> Result<> {
    TRY(edit_as(*caller, edit, transaction));
    passed = true;
    return Errc::cancelled;
  };
  Result<> outcome = co_await directory.change(std::move(discarded));
  if (passed) co_return Unit{};
  co_return outcome;
}

Result<> check_key_owner(const Principal& caller, const AccessKey& key) {
  if (key.account != kDefaultAccount || !key.user.empty()) return Unit{};
  const bool root = caller.subject == Subject::server_root || caller.subject == Subject::account_root;
  if (root && caller.account == kDefaultAccount && !is_derived(caller)) return Unit{};
  return client_error(Errc::access_denied, "Only a root key can manage the keys of the default account's root.");
}

std::string_view name_of(EntityKind kind) {
  if (kind == EntityKind::user) return "user";
  return kind == EntityKind::group ? "group" : "role";
}

Result<Entity> require_entity(const View& view, EntityKind kind, std::string_view account, std::string_view name) {
  if (const Entity* entity = view.entity(kind, account, name)) return *entity;
  const Entity* const of_ldap = account == kDefaultAccount ? find_ldap_entity(view, kind, name) : nullptr;
  if (of_ldap != nullptr) return *of_ldap;
  return missing(name_of(kind), name);
}

Result<ManagedPolicy> require_policy(const View& view, std::string_view account, std::string_view name) {
  if (const ManagedPolicy* policy = view.policy_by_name(account, name)) return *policy;
  return missing("policy", name);
}

bool is_built_in(const ManagedPolicy& policy) { return policy.account == "aws"; }

std::string_view document_of(const ManagedPolicy& policy) {
  const auto version = std::ranges::find(policy.versions, policy.default_version, &PolicyVersion::number);
  return version == policy.versions.end() ? std::string_view() : version->document;
}

Result<ManagedPolicy> put_policy(Transaction& transaction, const std::string& account, const std::string& name,
                                 std::string document) {
  const ManagedPolicy* existing = transaction.policy_by_name(account, name);
  if (existing != nullptr && !is_built_in(*existing)) {
    ManagedPolicy policy = *existing;
    for (PolicyVersion& version : policy.versions) {
      if (version.number == policy.default_version) version.document = document;
    }
    return transaction.put(std::move(policy));
  }
  std::vector<Entity> holders;
  const std::string replaced = existing == nullptr ? "" : arn_of(*existing);
  if (existing != nullptr) {
    for (const Entity* holder : holders_of(transaction, account, *existing)) holders.push_back(*holder);
  }
  ManagedPolicy policy{.account = account, .name = name};
  policy.versions.push_back({.document = std::move(document)});
  TRY_LET(policy, transaction.put(std::move(policy)));
  for (Entity& holder : holders) {
    std::ranges::replace(holder.attached, replaced, arn_of(policy));
    TRY(transaction.put(std::move(holder)));
  }
  return policy;
}

std::vector<const Entity*> holders_of(const View& view, std::string_view account, const ManagedPolicy& policy) {
  const std::string arn = arn_of(policy);
  std::vector<const Entity*> holders;
  for (const EntityKind kind : {EntityKind::user, EntityKind::group, EntityKind::role}) {
    for (const Entity* entity : view.entities(kind, account)) {
      if (std::ranges::count(entity->attached, arn) != 0) holders.push_back(entity);
    }
  }
  return holders;
}

std::vector<const Entity*> members_of(const View& view, const Entity& group) {
  std::vector<const Entity*> users = view.entities(EntityKind::user, group.account);
  std::erase_if(users, [&group](const Entity* user) { return std::ranges::count(user->groups, group.id) == 0; });
  return users;
}

std::vector<std::string> attached_names(const View& view, const Entity& entity) {
  std::vector<std::string> names;
  for (const std::string& arn : entity.attached) {
    if (const ManagedPolicy* policy = view.policy(arn)) names.push_back(policy->name);
  }
  return names;
}

std::vector<std::string> group_names(const View& view, const Entity& user) {
  std::vector<std::string> names;
  for (const std::string& id : user.groups) {
    if (const Entity* group = view.entity_by_id(id)) names.push_back(group->name);
  }
  return names;
}

std::vector<std::string> ldap_group_ids(const View& view, const Entity& user) {
  std::vector<std::string> ids;
  if (!user.ldap) return ids;
  for (const std::string& dn : user.ldap->groups) {
    const Entity* const group = view.entity(EntityKind::group, user.account, dn);
    if (group != nullptr && is_ldap(*group)) set_listed(ids, group->id, true);
  }
  return ids;
}

bool set_listed(std::vector<std::string>& list, const std::string& value, bool listed) {
  if (!listed) return std::erase(list, value) != 0;
  if (std::ranges::count(list, value) != 0) return false;
  list.push_back(value);
  return true;
}

}  // namespace firn::identity
