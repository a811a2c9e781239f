#include "snapshot.h"

#include <functional>
#include <unordered_map>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "principals.h"
#include "web_sessions.h"

namespace firn::identity {
namespace {

constexpr std::size_t kMarkBytes = 6;
/// Per thread. An entry takes about 1 KiB, and a session's also its token and policies.
constexpr std::size_t kCachedKeysMax = 16'384, kCachedSessionsMax = 4096;

struct TextHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
};

struct CachedSession {
  std::string token;
  SignerPtr signer;
  UnixMs parent_expires_ms = 0;
};

/// The signers that one thread has built from one snapshot, by access key.
struct SignerCache {
  std::uint64_t snapshot = 0;
  std::unordered_map<std::string, SignerPtr, TextHash, std::equal_to<>> keys;
  std::unordered_map<std::string, CachedSession, TextHash, std::equal_to<>> sessions;
};

/// Null if this thread has already used a newer snapshot.
SignerCache* cache_of(std::uint64_t snapshot) {
  thread_local SignerCache cache;
  if (snapshot > cache.snapshot) cache = {.snapshot = snapshot};
  return snapshot == cache.snapshot ? &cache : nullptr;
}

template <class Map>
void remember(Map& map, std::size_t most, std::string_view key, typename Map::mapped_type value) {
  if (map.size() >= most) map.clear();
  map.insert_or_assign(std::string(key), std::move(value));
}

bool has_expired(UnixMs expires_ms, UnixMs now) { return expires_ms != 0 && now >= expires_ms; }

Error parent_gone() {
  return client_error(Errc::access_denied, "The access key that began the session no longer works.");
}

Result<> check_expiry(UnixMs expires_ms, UnixMs now) {
  if (now < expires_ms) return {};
  return error(Errc::expired_token, "the session has expired");
}

/// A stored provider of the same URL takes precedence.
Records with_configured(Records records, const Server& server) {
  for (const RecordPtr& record : server.providers) {
    const auto& provider = std::get<OidcProvider>(record->value);
    if (records.find(provider_index(provider.account, provider.url)) == nullptr) records.put(record);
  }
  return records;
}

}  // namespace

StoredSnapshot::StoredSnapshot(Stored stored, Server server)
    : RecordView(with_configured(stored.records, server)), stored_(std::move(stored)), server_(std::move(server)) {
  // A restore may have undone revocations, so it ends all sessions.
  if (stored_.restored != metadata::kAbsent) return;
  if (const auto* shared = records().get<Bytes>(record_key(RecordType::shared, kTokenKeyId))) {
    token_keys_.shared = shared->bytes;
  }
  const auto* local = records().get<Bytes>(record_key(RecordType::local, kTokenKeyId));
  if (local != nullptr && !local->bytes.empty()) {
    token_keys_.local = hmac_sha256(local->bytes, server_.root_digest);
  }
}

std::string StoredSnapshot::mark_of(std::string_view access_key) const {
  const AccessKey* const found = key(access_key);
  if (found == nullptr) return {};
  return hmac_sha256(found->secret, found->user + std::to_string(found->created_ms)).substr(0, kMarkBytes);
}

const AccessKey* StoredSnapshot::usable_key(std::string_view id) const {
  const AccessKey* const found = key(id);
  if (found == nullptr || !found->active || records().find(block_key(id)) != nullptr) return nullptr;
  if (found->user.empty()) return found;
  const Entity* const user = entity_by_id(found->user);
  return user != nullptr && user->enabled ? found : nullptr;
}

SignerPtr StoredSnapshot::signer(std::string_view access_key, UnixMs now) const {
  SignerCache* const cache = cache_of(serial_);
  if (cache != nullptr) {
    if (const auto hit = cache->keys.find(access_key); hit != cache->keys.end()) {
      return has_expired(hit->second->expires_ms, now) ? nullptr : hit->second;
    }
  }
  const AccessKey* const found = usable_key(access_key);
  if (found == nullptr || has_expired(found->expires_ms, now)) return nullptr;
  Session session{.subject = Subject::account_root, .account = found->account, .parent_key = found->id};
  if (const Entity* const user = entity_by_id(found->user)) {
    session.subject = Subject::user;
    session.id = user->id;
    session.generation = user->generation;
  }
  Result<PrincipalPtr> principal = build_principal(records(), session);
  if (!principal) return nullptr;
  // A key whose user is gone must not act as the account's root, and anyone could sign with an empty secret.
  if (!FIRN_INVARIANT(found->user.empty() || (*principal)->id == found->user)) return nullptr;
  if (!FIRN_INVARIANT(!found->secret.empty())) return nullptr;
  auto built = std::make_shared<const Signer>(
      Signer{next_serial(), found->id, found->secret, found->expires_ms, *std::move(principal)});
  if (cache != nullptr) remember(cache->keys, kCachedKeysMax, access_key, built);
  return built;
}

Result<SignerPtr> StoredSnapshot::open_session(std::string_view access_key, std::string_view token, UnixMs now) const {
  TRY_LET(OpenedToken opened, open_token(access_key, token, token_keys_));
  const Session& session = opened.contents.session;
  TRY(check_expiry(session.expires_ms, now));
  if (opened.contents.parent_mark != mark_of(session.parent_key)) return parent_gone();
  TRY_LET(PrincipalPtr principal, resolve_at(session, now));
  return std::make_shared<const Signer>(Signer{next_serial(), std::string(access_key), std::move(opened.secret_key),
                                               session.expires_ms, std::move(principal)});
}

Result<SignerPtr> StoredSnapshot::session_signer(std::string_view access_key, std::string_view token,
                                                 UnixMs now) const {
  SignerCache* const cache = cache_of(serial_);
  if (cache != nullptr) {
    const auto hit = cache->sessions.find(access_key);
    if (hit != cache->sessions.end() && equal_in_constant_time(hit->second.token, token)) {
      TRY(check_expiry(hit->second.signer->expires_ms, now));
      if (has_expired(hit->second.parent_expires_ms, now)) return parent_gone();
      return hit->second.signer;
    }
  }
  TRY_LET(SignerPtr opened, open_session(access_key, token, now));
  if (cache == nullptr) return opened;
  const AccessKey* const parent = key(opened->principal->session.parent_key);
  remember(cache->sessions, kCachedSessionsMax, access_key,
           {std::string(token), opened, parent != nullptr ? parent->expires_ms : 0});
  return opened;
}

Result<PrincipalPtr> StoredSnapshot::resolve(const Session& session) const {
  return resolve_at(session, server_.clock.now_unix_ms());
}

Result<PrincipalPtr> StoredSnapshot::resolve_at(const Session& session, UnixMs now) const {
  // Another site may have created a key with the id of this site's root key.
  const bool is_root_key = session.parent_key == server_.root_access_key && key(session.parent_key) == nullptr;
  if (!session.parent_key.empty() && !is_root_key) {
    const AccessKey* const parent = usable_key(session.parent_key);
    if (parent == nullptr || has_expired(parent->expires_ms, now)) return parent_gone();
  }
  const Entity* const subject = entity_by_id(session.id);
  if (subject != nullptr && !subject->enabled) {
    return client_error(Errc::access_denied, "The session's principal is disabled.");
  }
  return build_principal(records(), session);
}

PrincipalPtr StoredSnapshot::principal_of(const Entity& entity) const {
  const bool is_role = entity.kind == EntityKind::role;
  Session session{.subject = is_role ? Subject::role : Subject::user, .account = entity.account, .id = entity.id};
  session.generation = entity.generation;
  if (is_role) session.name = entity.name;
  return build_principal(records(), session).value_or(nullptr);
}

policy::PolicyPtr StoredSnapshot::trust_policy(const Entity& role) const {
  const Record* const record = records().find(record_key(RecordType::entity, role.id));
  return record != nullptr ? record->trust : nullptr;
}

Result<WebOrigin> StoredSnapshot::web_origin(const WebIdentity& web, UnixMs now) const {
  return begin_web_origin(records(), web, now);
}

}  // namespace firn::identity
