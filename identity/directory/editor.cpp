#include "editor.h"

#include <algorithm>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/invariant.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "validation.h"

namespace firn::identity {
namespace {

constexpr std::size_t kAccountsMax = 10'000;
constexpr std::size_t kProvidersMax = 100;

constexpr std::string_view kIdLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
constexpr std::string_view kSecretLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
// The lengths that AWS uses.
constexpr std::size_t kIdLength = 17, kKeyLength = 16, kSecretLength = 40, kAccountLength = 12, kCanonicalLength = 64;

std::string new_id(std::string_view prefix) { return std::string(prefix) + random_text(kIdLetters, kIdLength); }

std::string_view id_prefix(const Entity& entity) {
  if (entity.ldap) return kLdapIdPrefix;
  return entity.kind == EntityKind::user ? "AIDA" : entity.kind == EntityKind::group ? "AGPA" : "AROA";
}

std::string noun_of(EntityKind kind) {
  return kind == EntityKind::user ? "user" : kind == EntityKind::group ? "group" : "role";
}

Error missing_record(const std::string& noun, std::string_view name) {
  return client_error(Errc::no_such_entity, "The " + noun + " " + std::string(name) + " cannot be found.");
}
Error exists(const std::string& noun, const std::string& name) {
  return client_error(Errc::entity_already_exists, "The " + noun + " " + name + " already exists.");
}
Error invalid_edit(std::string message) { return client_error(Errc::validation_error, std::move(message)); }
Error conflict(std::string message) { return client_error(Errc::delete_conflict, std::move(message)); }
Error too_many(std::size_t most, const std::string& what) {
  return client_error(Errc::limit_exceeded, "Cannot exceed the limit of " + std::to_string(most) + " " + what + ".");
}

bool contains(const std::vector<std::string>& list, const std::string& value) {
  return std::ranges::find(list, value) != list.end();
}

/// Keeps the first of equal values.
void drop_repeats(std::vector<std::string>& list) {
  std::set<std::string> seen;
  std::erase_if(list, [&seen](const std::string& each) { return !seen.insert(each).second; });
}

}  // namespace

Result<> Editor::store(RecordType type, std::string_view id, Record::Value value) {
  RecordPtr record = make_record(record_key(type, id), std::move(value));
  if (encode_record(*record).size() > kRecordBytesMax) return too_many(kRecordBytesMax, "bytes in one record");
  const bool is_identity = !std::holds_alternative<Bytes>(record->value);
  if (is_identity && records().size() >= kRecordsMax && records().find(record->key) == nullptr) {
    return too_many(kRecordsMax, "users, groups, roles, policies and keys");
  }
  touched_.insert(record->key);
  mutable_records().put(record);
  stored_.push_back(std::move(record));
  return {};
}

void Editor::erase(const std::string& key) {
  touched_.insert(key);
  mutable_records().erase(key);
}

Result<> Editor::apply(const std::string& key, std::string_view value) {
  if (value.size() > kRecordBytesMax) return too_many(kRecordBytesMax, "bytes in one record");
  touched_.insert(key);
  return mutable_records().apply(key, value);
}

std::vector<RecordChange> Editor::changes() const {
  const auto value_in = [](const Records& records, const std::string& key) {
    const Record* const record = records.find(key);
    return record == nullptr || record->is_built_in ? std::string() : encode_record(*record);
  };
  std::vector<RecordChange> changes;
  for (const std::string& key : touched_) {
    RecordChange change{.key = key, .after = value_in(records(), key), .before = value_in(base_, key)};
    if (change.after != change.before) changes.push_back(std::move(change));
  }
  return changes;
}

Result<> Editor::check_invariants() const {
  for (const std::string& name : touched_) {
    const Entity *const before = base_.get<Entity>(name), *const after = records().get<Entity>(name);
    // A lower generation would bring revoked sessions back.
    if (before && after) TRY(FIRN_INVARIANT(after->generation >= before->generation));
    if (before && !after) TRY(FIRN_INVARIANT(keys(before->account, before->id).empty()));
    const auto* const changed_key = records().get<AccessKey>(name);
    if (changed_key == nullptr || changed_key->user.empty()) continue;
    const Entity* const owner = entity_by_id(changed_key->user);
    TRY(FIRN_INVARIANT(owner && owner->kind == EntityKind::user && owner->account == changed_key->account));
  }
  return {};
}

Result<> Editor::expect_account(std::string_view id) const {
  if (account(id) == nullptr) return missing_record("account", id);
  return {};
}

// --- accounts ---

Result<Account> Editor::put(Account account) {
  if (account.id.empty()) {
    account.id = kDefaultAccount;
    while (this->account(account.id) != nullptr) account.id = random_text("0123456789", kAccountLength);
  }
  const Account* const old = this->account(account.id);
  if (old != nullptr) account.canonical_id = old->canonical_id;
  if (account.canonical_id.empty()) account.canonical_id = random_text("0123456789abcdef", kCanonicalLength);
  account.created_ms = old != nullptr ? old->created_ms : now_;
  TRY(validate(account));
  const auto all = records().list<Account>(record_key(RecordType::account, {}));
  if (old == nullptr && all.size() >= kAccountsMax) return too_many(kAccountsMax, "accounts");
  const std::string name = lower_case(account.name), email = lower_case(account.email);
  for (const Account* const other : all) {
    if (other == old) continue;
    if (lower_case(other->name) == name) return exists("account", account.name);
    if (!email.empty() && lower_case(other->email) == email) return exists("account of", account.email);
    if (other->canonical_id == account.canonical_id) return exists("canonical id", account.canonical_id);
  }
  TRY(store(RecordType::account, account.id, account));
  return account;
}

Result<> Editor::remove(const Account& account) {
  TRY(expect_account(account.id));
  if (account.id == kDefaultAccount) return conflict("The default account cannot be deleted.");
  bool is_empty = providers(account.id).empty() && records().list<ManagedPolicy>(policy_index(account.id, {})).empty();
  for (const EntityKind kind : {EntityKind::user, EntityKind::group, EntityKind::role}) {
    is_empty = is_empty && entities(kind, account.id).empty();
  }
  if (!is_empty) return conflict("The account still has users, groups, roles, policies or identity providers.");
  for (const AccessKey* const key : keys(account.id, {})) erase(record_key(RecordType::key, key->id));
  erase(record_key(RecordType::account, account.id));
  return {};
}

// --- users, groups and roles ---

Result<> Editor::check_policy_reference(const std::string& account, const std::string& arn) const {
  const ManagedPolicy* const found = policy(arn);
  if (found != nullptr && (found->account == account || found->account == kBuiltInAccount)) return {};
  return client_error(Errc::no_such_entity, "Policy " + arn + " does not exist or is not attachable.");
}

Result<> Editor::check_references(const Entity& entity) const {
  TRY(expect_account(entity.account));
  for (const std::string& arn : entity.attached) TRY(check_policy_reference(entity.account, arn));
  if (!entity.boundary.empty()) TRY(check_policy_reference(entity.account, entity.boundary));
  std::vector<std::string> ldap_groups;
  for (const std::string& id : entity.groups) {
    if (is_ldap_id(id)) ldap_groups.push_back(id);
    const Entity* const group = entity_by_id(id);
    if (group == nullptr || group->kind != EntityKind::group || group->account != entity.account) {
      return missing_record("group", id);
    }
  }
  if (std::ranges::is_permutation(ldap_groups, ldap_group_ids(*this, entity))) return {};
  return invalid_edit("The members of an LDAP group can be changed only on the LDAP server.");
}

Result<Entity> Editor::put(Entity entity) {
  const Entity* const old = entity_by_id(entity.id);
  if (entity.id.empty()) {
    entity.id = new_id(id_prefix(entity));
    entity.created_ms = now_;
  } else if (old == nullptr || old->kind != entity.kind || old->account != entity.account) {
    return missing_record(noun_of(entity.kind), entity.name);
  } else if (is_ldap(*old) && old->name != entity.name && old->ldap == entity.ldap) {
    return invalid_edit("An LDAP user or group cannot be renamed.");
  } else {
    entity.created_ms = old->created_ms;
    entity.generation = std::max(entity.generation, old->generation);
  }
  drop_repeats(entity.attached);
  drop_repeats(entity.groups);
  TRY(validate(entity));
  const Entity* const namesake = this->entity(entity.kind, entity.account, entity.name);
  if (namesake != nullptr && namesake != old) return exists(noun_of(entity.kind), entity.name);
  TRY(check_references(entity));
  TRY(store(RecordType::entity, entity.id, entity));
  return entity;
}

Result<> Editor::remove(const Entity& entity, bool cascade) {
  const Entity* const found = entity_by_id(entity.id);
  if (found == nullptr) return missing_record(noun_of(entity.kind), entity.name);
  const std::vector<const AccessKey*> its_keys = keys(found->account, found->id);
  std::vector<const Entity*> members;
  if (found->kind == EntityKind::group) members = entities(EntityKind::user, found->account);
  std::erase_if(members, [found](const Entity* user) { return !contains(user->groups, found->id); });
  if (!cascade) {
    if (!its_keys.empty()) return conflict("Cannot delete entity, must delete access keys first.");
    if (!found->attached.empty()) return conflict("Cannot delete entity, must detach all policies first.");
    if (!found->inline_policies.empty()) return conflict("Cannot delete entity, must delete policies first.");
    if (!found->groups.empty() || !members.empty()) {
      return conflict("Cannot delete entity, must remove users from group first.");
    }
  }
  for (const AccessKey* const key : its_keys) erase(record_key(RecordType::key, key->id));
  for (const Entity* const member : members) {
    Entity user = *member;
    std::erase(user.groups, found->id);
    TRY(store(RecordType::entity, member->id, std::move(user)));
  }
  erase(record_key(RecordType::entity, found->id));
  return {};
}

// --- managed policies ---

Result<ManagedPolicy> Editor::put(ManagedPolicy managed) {
  if (managed.account == kBuiltInAccount) return invalid_edit("A built-in policy cannot be changed.");
  TRY(expect_account(managed.account));
  const auto* const old = records().get<ManagedPolicy>(record_key(RecordType::policy, managed.id));
  if (managed.id.empty()) {
    managed.id = new_id("ANPA");
    managed.created_ms = now_;
  } else if (old == nullptr || old->account != managed.account) {
    return missing_record("policy", managed.name);
  } else if (arn_of(*old) != arn_of(managed)) {
    // Entities and sessions refer to it by its ARN.
    return invalid_edit("The name and path of a policy cannot be changed.");
  } else {
    managed.created_ms = old->created_ms;
  }
  for (PolicyVersion& version : managed.versions) {
    if (version.created_ms == 0) version.created_ms = now_;
  }
  TRY(validate(managed));
  if (old == nullptr && records().find(policy_index(managed.account, managed.name)) != nullptr) {
    return exists("policy", managed.name);
  }
  TRY(store(RecordType::policy, managed.id, managed));
  return managed;
}

Result<> Editor::remove(const ManagedPolicy& managed) {
  const std::string key = record_key(RecordType::policy, managed.id);
  const auto* const found = records().get<ManagedPolicy>(key);
  if (found == nullptr) return missing_record("policy", managed.name);
  if (found->account == kBuiltInAccount) return invalid_edit("A built-in policy cannot be deleted.");
  const std::string arn = arn_of(*found);
  for (const EntityKind kind : {EntityKind::user, EntityKind::group, EntityKind::role}) {
    for (const Entity* const each : entities(kind, found->account)) {
      if (each->boundary != arn && !contains(each->attached, arn)) continue;
      return conflict("Cannot delete a policy attached to entities. The " + noun_of(kind) + " " + each->name +
                      " has it.");
    }
  }
  erase(key);
  return {};
}

// --- access keys ---

Result<AccessKey> Editor::put(AccessKey key) {
  if (key.id.empty()) key.id = "AKIA" + random_text(kIdLetters, kKeyLength);
  const AccessKey* const old = this->key(key.id);
  if (old != nullptr && old->secret.empty()) {
    return invalid_edit("The access key " + key.id + " is sealed under a missing master key. Delete it first.");
  }
  const bool has_other_owner = old != nullptr && (old->account != key.account || old->user != key.user);
  if (has_other_owner || (old == nullptr && key.id == root_access_key_)) return exists("access key", key.id);
  if (key.secret.empty()) key.secret = old != nullptr ? old->secret : random_text(kSecretLetters, kSecretLength);
  key.created_ms = old != nullptr ? old->created_ms : now_;
  key.is_suspended = key.is_suspended && !key.active && old != nullptr && old->active;
  TRY(validate(key));
  TRY(expect_account(key.account));
  if (!key.user.empty()) {
    const Entity* const user = entity_by_id(key.user);
    if (user == nullptr || user->kind != EntityKind::user || user->account != key.account) {
      return missing_record("user", key.user);
    }
    if (key.active && user->ldap && user->ldap->is_absent)
      return invalid_edit("The LDAP server no longer has " + user->name + ".");
  }
  if (old == nullptr && keys(key.account, key.user).size() >= kKeysPerUserMax) {
    return too_many(kKeysPerUserMax, "access keys for one user");
  }
  TRY(store(RecordType::key, key.id, key));
  return key;
}

Result<> Editor::remove(const AccessKey& key) {
  if (this->key(key.id) == nullptr) return missing_record("access key", key.id);
  erase(record_key(RecordType::key, key.id));
  return {};
}

// --- identity providers ---

Result<OidcProvider> Editor::put(OidcProvider provider) {
  TRY(expect_account(provider.account));
  const auto* const old = records().get<OidcProvider>(record_key(RecordType::provider, provider.id));
  if (provider.id.empty()) {
    if (providers(provider.account).size() >= kProvidersMax) return too_many(kProvidersMax, "identity providers");
    provider.id = new_id("AOPA");
    provider.created_ms = now_;
  } else if (old == nullptr || old->account != provider.account) {
    return missing_record("identity provider", provider.url);
  } else {
    provider.created_ms = old->created_ms;
  }
  drop_repeats(provider.client_ids);
  TRY(validate(provider));
  const auto* const namesake = records().get<OidcProvider>(provider_index(provider.account, provider.url));
  if (namesake != nullptr && namesake != old) return exists("identity provider", provider.url);
  TRY(store(RecordType::provider, provider.id, provider));
  return provider;
}

Result<> Editor::remove(const OidcProvider& provider) {
  const std::string key = record_key(RecordType::provider, provider.id);
  if (records().find(key) == nullptr) return missing_record("identity provider", provider.url);
  erase(key);
  return {};
}

}  // namespace firn::identity
