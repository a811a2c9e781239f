#include "revocations.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "web_sessions.h"

namespace firn::identity {
namespace {

constexpr std::string_view kPrefix = "s/revoked/";
/// The key of the newest revocation that was dropped.
constexpr std::string_view kHorizonId = "horizon";
constexpr std::size_t kRevocationsMax = 50'000;
constexpr std::size_t kDigestBytes = 8;
constexpr std::size_t kRevokedVersionsMax = 5;

/// Stored by position (wire.h): append only.
struct Revocation {
  std::string key;
  /// The record's creation time, because the id of an access key can be used again. For an ending, its time.
  UnixMs created_ms = 0;
  bool is_removal = false;
  NameValues settings;  ///< Each changed setting, with the digest of its former value.
};

/// The settings of a record that affect rights, by name. Empty values are omitted.
using Settings = std::map<std::string, std::string>;

const std::string& default_document(const ManagedPolicy& managed) {
  static const std::string kNone;
  const auto version = std::ranges::find(managed.versions, managed.default_version, &PolicyVersion::number);
  return version == managed.versions.end() ? kNone : version->document;
}

Settings settings_of(const Record& record) {
  Settings settings;
  if (const auto* entity = std::get_if<Entity>(&record.value)) {
    settings = {{"enabled", entity->enabled ? "1" : ""},
                {"generation", std::to_string(entity->generation)},
                {"boundary", entity->boundary},
                {"trust", entity->trust_policy}};
    for (const std::string& arn : entity->attached) settings["attached/" + arn] = "1";
    for (const std::string& id : entity->groups) settings["group/" + id] = "1";
    for (const auto& [name, document] : entity->inline_policies) settings["inline/" + name] = document;
    for (const auto& [name, value] : entity->tags) settings["tag/" + name] = "=" + value;
  } else if (const auto* key = std::get_if<AccessKey>(&record.value)) {
    settings = {{"active", key->active ? "1" : ""}, {"secret", key->secret}, {"policy", key->policy}};
    if (key->is_suspended) settings["active"] = "suspended";
    if (key->expires_ms != 0) settings["expiry"] = std::to_string(key->expires_ms);
  } else if (const auto* managed = std::get_if<ManagedPolicy>(&record.value)) {
    settings["document"] = default_document(*managed);
  } else if (const auto* provider = std::get_if<OidcProvider>(&record.value)) {
    settings["claim"] = provider->policy_claim;
    settings["groups"] = provider->group_claim;
    settings["keys"] = provider->key_set;
    settings["discovery"] = provider->discovery_url;
    for (const std::string& id : provider->client_ids) settings["client/" + id] = "1";
  }
  std::erase_if(settings, [](const auto& each) { return each.second.empty(); });
  return settings;
}

std::string digest_of(const Settings& settings, const std::string& name, std::string_view salt) {
  const auto found = settings.find(name);
  return found == settings.end() ? std::string() : hmac_sha256(salt, found->second).substr(0, kDigestBytes);
}

bool has_deny(std::string_view document) { return document.find("\"Deny\"") != std::string_view::npos; }

bool attaches_deny(const View& view, const std::string& arn) {
  const ManagedPolicy* const managed = view.policy(arn);
  return managed != nullptr && has_deny(default_document(*managed));
}

bool is_limit(std::string_view name) { return name == "boundary" || name == "policy" || name == "expiry"; }

/// Whether a setting that a record did not have before can withdraw a right.
bool restricts(const View& view, const std::string& name, const std::string& value) {
  const std::string subject = name.substr(name.find('/') + 1);
  if (name.starts_with("inline/")) return has_deny(value);
  if (name.starts_with("attached/")) return attaches_deny(view, subject);
  const Entity* const group = name.starts_with("group/") ? view.entity_by_id(subject) : nullptr;
  if (group == nullptr) return is_limit(name);
  return std::ranges::any_of(group->inline_policies, [](const auto& each) { return has_deny(each.second); }) ||
         std::ranges::any_of(group->attached, [&view](const std::string& arn) { return attaches_deny(view, arn); });
}

UnixMs creation_of(const Record& record) {
  const auto read = [](const auto& value) -> UnixMs {
    if constexpr (requires { value.created_ms; }) return value.created_ms;
    return 0;
  };
  return std::visit(read, record.value);
}

/// Revocations are replayed in key order. Within one moment, a record is removed after those that refer to it.
std::string new_key(UnixMs now, const std::string& subject, bool is_removal) {
  int rank = is_removal ? 1 : 0;
  if (is_removal && (has_type(subject, RecordType::policy) || has_type(subject, RecordType::provider))) rank = 2;
  if (is_removal && has_type(subject, RecordType::account)) rank = 3;
  constexpr std::size_t kRandomDigits = 16;
  return fmt::format("{}{:012x}{}{}", kPrefix, now, rank, random_text("0123456789abcdef", kRandomDigits));
}

NameValues changed_settings(const View& view, const Record& before, const Record& after, std::string_view salt) {
  const Settings old_settings = settings_of(before), new_settings = settings_of(after);
  NameValues changed;
  for (const auto& [name, value] : old_settings) {
    const auto now = new_settings.find(name);
    if (now == new_settings.end() ? is_limit(name) : now->second == value) continue;
    changed.emplace_back(name, digest_of(old_settings, name, salt));
  }
  for (const auto& [name, value] : new_settings) {
    if (!old_settings.contains(name) && restricts(view, name, value)) changed.emplace_back(name, "");
  }
  return changed;
}

std::vector<std::string> revocation_keys(const Records& records) {
  std::vector<std::string> keys;
  records.scan(kPrefix, [&keys](const Record& record) {
    keys.push_back(record.key);
    return true;
  });
  return keys;
}

Result<> store_revocation(Editor& editor, const std::string& key, const Revocation& revocation) {
  return editor.apply(key, metadata::encode_value(Bytes{metadata::encode_value(revocation)}));
}

Result<> trim(Editor& editor) {
  if (editor.records().size() <= kRevocationsMax) return {};
  std::vector<std::string> keys = revocation_keys(editor.records());
  if (keys.size() <= kRevocationsMax) return {};
  keys.resize(keys.size() - kRevocationsMax);
  for (const std::string& key : keys) editor.erase(key);
  return editor.apply(record_key(RecordType::shared, kHorizonId), metadata::encode_value(Bytes{keys.back()}));
}

bool knows(const Records& records, const std::string& key) {
  const auto* const horizon = records.get<Bytes>(record_key(RecordType::shared, kHorizonId));
  return records.find(key) != nullptr || (horizon != nullptr && key <= horizon->bytes);
}

// --- replay ---

void copy_member(std::vector<std::string>& list, const std::vector<std::string>& theirs, const std::string& member) {
  std::erase(list, member);
  if (std::ranges::find(theirs, member) != theirs.end()) list.push_back(member);
}

void copy_pair(NameValues& pairs, const NameValues& theirs, const std::string& name) {
  std::erase_if(pairs, [&name](const auto& each) { return each.first == name; });
  const auto found = std::ranges::find(theirs, name, &NameValues::value_type::first);
  if (found != theirs.end()) pairs.push_back(*found);
}

void copy_setting(Entity& own, const Entity& theirs, const std::string& name) {
  const std::string subject = name.substr(name.find('/') + 1);
  if (name == "enabled") own.enabled = theirs.enabled;
  if (name == "generation") own.generation = std::max(own.generation, theirs.generation);
  if (name == "boundary") own.boundary = theirs.boundary;
  if (name == "trust") own.trust_policy = theirs.trust_policy;
  if (name.starts_with("attached/")) copy_member(own.attached, theirs.attached, subject);
  if (name.starts_with("group/")) copy_member(own.groups, theirs.groups, subject);
  if (name.starts_with("inline/")) copy_pair(own.inline_policies, theirs.inline_policies, subject);
  if (name.starts_with("tag/")) copy_pair(own.tags, theirs.tags, subject);
}

void copy_setting(AccessKey& own, const AccessKey& theirs, const std::string& name) {
  // The end of a suspension at another site enables nothing here.
  if (name == "active") own.active = theirs.active && !own.is_suspended;
  if (name == "secret") own.secret = theirs.secret;
  if (name == "policy") own.policy = theirs.policy;
  if (name == "expiry") own.expires_ms = theirs.expires_ms;
}

/// The document becomes a new version.
void copy_setting(ManagedPolicy& own, const ManagedPolicy& theirs, const std::string&) {
  std::ranges::sort(own.versions, {}, &PolicyVersion::number);
  own.default_version = own.versions.empty() ? 1 : own.versions.back().number + 1;
  if (own.versions.size() >= kRevokedVersionsMax) own.versions.erase(own.versions.begin());
  own.versions.push_back({.number = own.default_version, .document = default_document(theirs)});
}

void copy_setting(OidcProvider& own, const OidcProvider& theirs, const std::string& name) {
  if (name == "claim") own.policy_claim = theirs.policy_claim;
  if (name == "groups") own.group_claim = theirs.group_claim;
  if (name == "keys") own.key_set = theirs.key_set;
  if (name == "discovery") own.discovery_url = theirs.discovery_url;
  if (name.starts_with("client/")) copy_member(own.client_ids, theirs.client_ids, name.substr(name.find('/') + 1));
}

Result<> replay_setting(Editor& editor, const Record& own, const Record& theirs, const std::string& name) {
  const auto replay = [&]<class T>(const T& value) -> Result<> {
    if constexpr (!std::is_same_v<T, Account> && !std::is_same_v<T, Bytes>) {
      T changed = value;
      copy_setting(changed, std::get<T>(theirs.value), name);
      TRY(editor.put(std::move(changed)));
    }
    return {};
  };
  return std::visit(replay, own.value);
}

Result<> replay_removal(Editor& editor, const Record& own) {
  const auto remove = [&editor]<class T>(const T& value) -> Result<> {
    if constexpr (std::is_same_v<T, Entity>) {
      return editor.remove(value, true);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      return {};
    } else {
      return editor.remove(value);
    }
  };
  return std::visit(remove, own.value);
}

void warn_skipped(const std::string& key, std::string_view what, std::string_view why) {
  log::warn("identity: another site's change of {} ({}) was not repeated here: {}", key, what, why);
}

void replay_settings(Editor& editor, const Revocation& revocation, const Record& theirs, std::string_view salt) {
  const Settings their_settings = settings_of(theirs);
  for (const auto& [name, before] : revocation.settings) {
    const Record& own = *editor.records().find(revocation.key);
    const std::string own_digest = digest_of(settings_of(own), name, salt);
    const std::string their_digest = digest_of(their_settings, name, salt);
    if (own_digest == their_digest || (their_digest.empty() && is_limit(name))) continue;
    // A removal holds whatever the value is now. Any other change yields to a later one at this site.
    if (own_digest != before && !their_digest.empty() && name != "generation") {
      warn_skipped(revocation.key, name, "it has been changed here too");
    } else if (const Result<> replayed = replay_setting(editor, own, theirs, name); !replayed) {
      warn_skipped(revocation.key, name, replayed.error().detail);
    }
  }
}

}  // namespace

bool is_revocation(std::string_view key) { return key.starts_with(kPrefix); }

Result<> record_revocations(Editor& editor) {
  bool recorded = false;
  for (const RecordChange& change : editor.changes()) {
    if (is_ending(change.key)) {
      const Revocation ending{.key = change.key, .created_ms = ending_time(editor.records(), change.key)};
      TRY(store_revocation(editor, new_key(editor.now(), change.key, false), ending));
      recorded = true;
    }
    if (change.before.empty() || std::holds_alternative<Bytes>(editor.base().find(change.key)->value)) continue;
    const Record& before = *editor.base().find(change.key);
    Revocation revocation{.key = change.key, .created_ms = creation_of(before)};
    const Record* const after = editor.records().find(change.key);
    revocation.is_removal = after == nullptr || creation_of(*after) != revocation.created_ms;
    const std::string key = new_key(editor.now(), change.key, revocation.is_removal);
    if (!revocation.is_removal) revocation.settings = changed_settings(editor, before, *after, key);
    if (!revocation.is_removal && revocation.settings.empty()) continue;
    TRY(store_revocation(editor, key, revocation));
    recorded = true;
  }
  return recorded ? trim(editor) : Result<>();
}

void erase_revocations(Editor& editor) {
  for (const std::string& key : revocation_keys(editor.records())) editor.erase(key);
  editor.erase(record_key(RecordType::shared, kHorizonId));
}

Result<std::vector<MissedRevocation>> missed_revocations(const Records& own, const Records& theirs) {
  std::vector<MissedRevocation> missed;
  for (const std::string& key : revocation_keys(own)) {
    if (knows(theirs, key)) continue;
    const Record& record = *own.find(key);
    TRY_LET(const Revocation revocation, metadata::decode_value<Revocation>(std::get<Bytes>(record.value).bytes));
    const Record* const current = revocation.is_removal ? nullptr : own.find(revocation.key);
    missed.push_back({{key, encode_record(record)}, current != nullptr ? encode_record(*current) : std::string()});
  }
  return missed;
}

Result<> replay_revocation(Editor& editor, const MissedRevocation& missed) {
  const auto& [key, value] = missed.revocation;
  if (!is_revocation(key)) return error(Errc::bad_request, "a record is no revocation");
  if (knows(editor.records(), key)) return {};
  TRY_LET(const Bytes bytes, metadata::decode_value<Bytes>(value));
  TRY_LET(const Revocation revocation, metadata::decode_value<Revocation>(bytes.bytes));
  TRY(editor.apply(key, value));
  if (is_ending(revocation.key)) {
    const UnixMs latest = std::max(revocation.created_ms, ending_time(editor.records(), revocation.key));
    return store_ending(editor, revocation.key, latest);
  }
  const Record* const own = editor.records().find(revocation.key);
  if (own == nullptr || own->key != revocation.key || creation_of(*own) != revocation.created_ms) return {};
  if (revocation.is_removal) {
    const Result<> removed = replay_removal(editor, *own);
    if (!removed) warn_skipped(revocation.key, "removal", removed.error().detail);
  } else if (!missed.current.empty()) {
    TRY_LET(const RecordPtr theirs, decode_record(revocation.key, missed.current));
    if (creation_of(*theirs) == revocation.created_ms) replay_settings(editor, revocation, *theirs, key);
  }
  return {};
}

}  // namespace firn::identity
