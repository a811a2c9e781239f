#include "key_users.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "firn/base/aead.h"

namespace firn::kms {
namespace {

using objects::BucketKeyPtr;

constexpr char kSealedVersion = 'S';
constexpr std::size_t kSealedHeadBytes = 1 + sizeof(Uuid);

Task<std::string> name_of(metadata::Client& metadata, BucketId id) {
  CO_TRY_LET(const auto buckets, co_await metadata.list_buckets({}, {}, std::numeric_limits<std::size_t>::max()));
  const auto bucket = std::ranges::find(buckets, id, &metadata::Bucket::id);
  if (bucket == buckets.end()) co_return Errc::no_such_bucket;
  co_return bucket->name;
}

}  // namespace

Task<Wrapper> BucketKeys::wrapper_for(std::string name) {
  const Result<Wrapper> named = masters_.find(name);
  Wrapper former{.name = named ? named->name : std::string(master_key_name(name).substr(0, kMasterNameBytesMax + 1))};
  // A rotation moves the name's sealing key too, so that key shows where the name leads now.
  for (const Source source : {Source::setting, Source::vault}) {
    former.source = source;
    CO_TRY_LET(const std::optional<StoredKey> key, co_await ring_.read_in(sealing_slot(former)));
    if (key && key->wrapper != former && masters_.has(key->wrapper)) co_return key->wrapper;
  }
  co_return named;
}

Task<BucketKeyPtr> BucketKeys::current(BucketId bucket, std::string master_key) {
  const Result<Wrapper> wrapper = masters_.find(master_key);
  if (wrapper.code() == Errc::kms_not_configured) co_return wrapper.error();
  // The slot comes first: a rotation may have moved its key away from a master key that is gone now.
  const std::string_view master = wrapper ? std::string_view(wrapper->name) : master_key_name(master_key);
  const std::string slot = fmt::format("{:x}/{}", bucket.value, master.substr(0, kMasterNameBytesMax + 1));
  CO_TRY_LET(BucketKeyPtr key, co_await ring_.find_in(slot));
  if (key) co_return key;
  CO_TRY_LET(Wrapper resolved, co_await wrapper_for(master_key));
  CO_TRY_LET(std::string name, co_await name_of(metadata_, bucket));
  co_return co_await ring_.create_in(slot, std::move(name), std::move(resolved));
}

Task<BucketKeyPtr> BucketKeys::find(Uuid id) {
  CO_TRY_LET(BucketKeyPtr key, co_await ring_.find(id));
  if (key->bucket.empty()) co_return error(Errc::kms_unavailable, to_string(id) + " is no bucket key");
  co_return key;
}

Task<bool> BucketKeys::has(Uuid id) {
  CO_TRY_LET(const std::optional<StoredKey> stored, co_await ring_.read(id));
  co_return stored.has_value();
}

Task<> BucketKeys::adopt(objects::BucketKey key) {
  if (key.bucket.empty() || key.secret.size() != kAeadKeyBytes) {
    co_return client_error(Errc::invalid_argument, "the other site sent an invalid bucket key");
  }
  const Result<Wrapper> named = co_await wrapper_for(key.master_key);
  if (!named && named.code() != Errc::no_such_kms_key) co_return named.error();
  if (named) {
    const Result<> added = co_await ring_.add(key, *named);
    if (added.code() != Errc::no_such_kms_key) co_return added;
  }
  CO_TRY_LET(Wrapper fallback, co_await wrapper_for(std::string()));
  co_return co_await ring_.add(std::move(key), std::move(fallback));
}

Task<std::string> SecretSealer::seal(std::string value) {
  // Each wrapper has its own key: one that was once stored unwrapped must not seal later secrets.
  const Wrapper wrapper = masters_.best();
  const std::string slot = sealing_slot(wrapper);
  CO_TRY_LET(BucketKeyPtr key, co_await ring_.find_in(slot));
  if (!key) {
    CO_TRY_LET(key, co_await ring_.create_in(slot, std::string(), wrapper));
  }
  std::string sealed(1, kSealedVersion);
  sealed.append(reinterpret_cast<const char*>(key->id.bytes.data()), key->id.bytes.size());
  co_return sealed + aead_seal(key->secret, sealed, value);
}

Task<std::string> SecretSealer::open(std::string sealed) {
  if (sealed.size() < kSealedHeadBytes || sealed.front() != kSealedVersion) {
    co_return error(Errc::unsupported_version, "a stored secret has an unknown format");
  }
  Uuid id;
  std::memcpy(id.bytes.data(), &sealed[1], id.bytes.size());
  const Result<BucketKeyPtr> key = co_await ring_.find(id);
  if (key.code() == Errc::kms_unavailable && masters_.best().is_master_key()) {
    CO_TRY_LET(const std::optional<StoredKey> stored, co_await ring_.read(id));
    if (stored && !masters_.has(stored->wrapper)) {
      co_return Error{Errc::kms_not_configured, key.error().detail,
                      "Cannot open a stored secret: " + key.error().detail};
    }
  }
  if (!key) co_return key.error();
  const std::string_view whole = sealed;
  auto value = aead_open((*key)->secret, whole.substr(0, kSealedHeadBytes), whole.substr(kSealedHeadBytes));
  if (!value) co_return error(Errc::corrupt, "a stored secret was changed");
  co_return *std::move(value);
}

}  // namespace firn::kms
