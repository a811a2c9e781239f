#include "key_ring.h"

#include <fmt/format.h>
#include <openssl/crypto.h>

#include <utility>

#include "firn/base/aead.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::kms {
namespace {

using metadata::EntryChange;
using objects::BucketKey;
using objects::BucketKeyPtr;

constexpr std::string_view kKeyKind = metadata::kWrappedKeyKind;
constexpr std::string_view kSlotKind = "kms-slot";

/// A bucket key outlives the loss of its master key by at most this time.
constexpr std::chrono::minutes kLifetime{5};
/// From this age on, one request at a time unwraps the key again while the others use the cached one.
constexpr std::chrono::minutes kRefreshAge{4};
constexpr std::chrono::seconds kRefreshPause{20};
/// Each try of a key in Vault is a request.
constexpr std::size_t kVaultTriesMax = 8;

struct StoredSlot {
  Uuid key;
};

Result<StoredKey> decode(const metadata::Entry& entry) {
  TRY_LET(StoredKey key, metadata::decode_value<StoredKey>(entry.value));
  if (key.wrapper.source > Source::vault) return error(Errc::unsupported_version, "key " + entry.key);
  return key;
}

BucketKeyPtr wiped_on_release(BucketKey key) {
  return {new BucketKey(std::move(key)), [](BucketKey* last) {
            OPENSSL_cleanse(last->secret.data(), last->secret.size());
            delete last;
          }};
}

}  // namespace

std::string sealing_slot(const Wrapper& wrapper) {
  return fmt::format("secrets/{}/{}", to_string(wrapper.source), wrapper.name);
}

Task<std::optional<StoredKey>> KeyRing::read(Uuid id) {
  const metadata::GetEntry query{metadata::kClusterScope, std::string(kKeyKind), to_string(id)};
  CO_TRY_LET(const auto entry, co_await metadata_.read(query));
  std::optional<StoredKey> key;
  if (entry) {
    CO_TRY_LET(key, decode(*entry));
  }
  co_return key;
}

Task<BucketKeyPtr> KeyRing::load(Uuid id) {
  CO_TRY_LET(const std::optional<StoredKey> stored, co_await read(id));
  if (!stored) co_return error(Errc::kms_unavailable, "there is no stored key " + to_string(id));
  CO_TRY_LET(std::string secret, co_await masters_.unwrap(stored->wrapper, id, stored->wrapped));
  if (secret.size() != kAeadKeyBytes) co_return error(Errc::corrupt, "key " + to_string(id) + " has a wrong length");
  const BucketKeyPtr key = wiped_on_release({id, std::move(secret), stored->bucket, stored->wrapper.name});
  const Time now = std::chrono::steady_clock::now();
  const std::lock_guard lock(mutex_);
  if (now >= next_sweep_) {
    std::erase_if(cache_, [now](const auto& each) { return each.second.expiry <= now; });
    next_sweep_ = now + kLifetime;
  }
  // Sealing keys stay, so that an outage of the KMS does not stop authentication or replication.
  cache_[id] =
      key->bucket.empty() ? Cached{key, Time::max(), Time::max()} : Cached{key, now + kRefreshAge, now + kLifetime};
  co_return key;
}

Task<BucketKeyPtr> KeyRing::find(Uuid id) {
  BucketKeyPtr known;
  {
    const Time now = std::chrono::steady_clock::now();
    const std::lock_guard lock(mutex_);
    if (const auto found = cache_.find(id); found != cache_.end() && now < found->second.expiry) {
      known = found->second.key;
      if (now < found->second.refresh) co_return known;
      found->second.refresh = now + kRefreshPause;
    }
  }
  Result<BucketKeyPtr> loaded = co_await load(id);
  if (!loaded && known) co_return known;
  co_return loaded;
}

Task<std::optional<Uuid>> KeyRing::id_in(std::string slot) {
  std::optional<Uuid> id;
  {
    const std::lock_guard lock(mutex_);
    if (const auto found = slots_.find(slot); found != slots_.end()) id = found->second;
  }
  if (!id) {
    const metadata::GetEntry query{metadata::kClusterScope, std::string(kSlotKind), slot};
    CO_TRY_LET(const auto entry, co_await metadata_.read(query));
    if (!entry) co_return id;
    CO_TRY_LET(const auto stored, metadata::decode_value<StoredSlot>(entry->value));
    id = stored.key;
    const std::lock_guard lock(mutex_);
    slots_[std::move(slot)] = *id;
  }
  co_return id;
}

Task<BucketKeyPtr> KeyRing::find_in(std::string slot) {
  CO_TRY_LET(const std::optional<Uuid> id, co_await id_in(std::move(slot)));
  if (!id) co_return BucketKeyPtr();
  co_return co_await find(*id);
}

Task<std::optional<StoredKey>> KeyRing::read_in(std::string slot) {
  CO_TRY_LET(const std::optional<Uuid> id, co_await id_in(std::move(slot)));
  if (!id) co_return std::optional<StoredKey>();
  co_return co_await read(*id);
}

Task<> KeyRing::check_value(Wrapper wrapper) {
  std::optional<StoredKey> sample;
  {
    const std::lock_guard lock(mutex_);
    if (const auto found = samples_.find(wrapper); found != samples_.end()) sample = found->second;
  }
  if (sample) {
    const Result<std::string> secret = co_await masters_.unwrap(wrapper, sample->id, sample->wrapped);
    if (secret) co_return Unit{};
  }
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await list());
  std::size_t tries = 0;
  for (const ListedKey& listed : keys) {
    if (listed.key.wrapper != wrapper) continue;
    const Result<std::string> secret = co_await masters_.unwrap(wrapper, listed.key.id, listed.key.wrapped);
    if (secret) {
      const std::lock_guard lock(mutex_);
      samples_[wrapper] = listed.key;
      co_return Unit{};
    }
    if (++tries == kVaultTriesMax && wrapper.source == Source::vault) break;
  }
  if (tries == 0) co_return Unit{};
  co_return error(Errc::kms_unavailable,
                  fmt::format("master key {} does not unwrap the keys that are stored under its name; restore its "
                              "value, or give the new value another name",
                              wrapper.name));
}

Task<EntryChange> KeyRing::wrapped_entry(BucketKey key, Wrapper wrapper, metadata::Revision expected) {
  CO_TRY_LET(std::string wrapped, co_await masters_.wrap(wrapper, key.id, key.secret));
  // A key that cannot be unwrapped would lose all data under it, as with a Vault policy that only allows encryption.
  CO_TRY_LET(const std::string unwrapped, co_await masters_.unwrap(wrapper, key.id, wrapped));
  if (unwrapped != key.secret) co_return error(Errc::kms_unavailable, "master key " + wrapper.name + " changed a key");
  if (wrapper.is_master_key()) CO_TRY(co_await check_value(wrapper));
  const StoredKey stored{key.id, std::move(key.bucket), std::move(wrapper), std::move(wrapped)};
  co_return EntryChange{EntryChange::Action::put, std::string(kKeyKind), to_string(key.id),
                        metadata::encode_value(stored), expected};
}

Task<BucketKeyPtr> KeyRing::create_in(std::string slot, std::string bucket, Wrapper wrapper) {
  const BucketKey key{.id = random_uuid(), .secret = aead_key(), .bucket = std::move(bucket)};
  CO_TRY_LET(EntryChange entry, co_await wrapped_entry(key, std::move(wrapper), metadata::kAbsent));
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  command.changes.push_back(std::move(entry));
  command.changes.push_back({EntryChange::Action::put, std::string(kSlotKind), slot,
                             metadata::encode_value(StoredSlot{key.id}), metadata::kAbsent});
  const auto created = co_await metadata::change_entries(metadata_, std::move(command));
  if (!created && created.code() != Errc::revision_mismatch) co_return created.error();
  co_return co_await find_in(std::move(slot));
}

Task<> KeyRing::add(BucketKey key, Wrapper wrapper) {
  const metadata::GetEntry query{metadata::kClusterScope, std::string(kKeyKind), to_string(key.id)};
  CO_TRY_LET(const auto existing, co_await metadata_.read(query));
  metadata::Revision expected = metadata::kAbsent;
  if (existing) {
    CO_TRY_LET(const StoredKey stored, decode(*existing));
    if (stored.bucket != key.bucket || masters_.has(stored.wrapper)) co_return Unit{};
    expected = existing->revision;
  }
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  CO_TRY_LET(EntryChange entry, co_await wrapped_entry(std::move(key), std::move(wrapper), expected));
  command.changes.push_back(std::move(entry));
  const auto added = co_await metadata::change_entries(metadata_, std::move(command));
  if (!added && added.code() != Errc::revision_mismatch) co_return added.error();
  co_return Unit{};
}

Task<std::vector<ListedKey>> KeyRing::list() {
  std::vector<ListedKey> keys;
  metadata::ListEntries query{.scope = metadata::kClusterScope, .kind = std::string(kKeyKind)};
  for (;;) {
    CO_TRY_LET(const auto page, co_await metadata_.read(query));
    for (const metadata::Entry& entry : page.rows) {
      CO_TRY_LET(StoredKey key, decode(entry));
      keys.push_back({std::move(key), entry.revision});
    }
    if (!page.truncated) co_return keys;
    query.start_after = page.rows.back().key;
  }
}

Task<> KeyRing::rewrap(ListedKey listed, Wrapper wrapper) {
  BucketKey key{.id = listed.key.id, .bucket = listed.key.bucket};
  CO_TRY_LET(key.secret, co_await masters_.unwrap(listed.key.wrapper, key.id, listed.key.wrapped));
  CO_TRY_LET(EntryChange entry, co_await wrapped_entry(std::move(key), std::move(wrapper), listed.revision));
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  command.changes.push_back(std::move(entry));
  CO_TRY(co_await metadata::change_entries(metadata_, std::move(command)));
  co_return Unit{};
}

}  // namespace firn::kms
