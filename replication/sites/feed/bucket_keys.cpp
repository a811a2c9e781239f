#include "feed/bucket_keys.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "feed/served_bucket.h"
#include "firn/base/aead.h"
#include "firn/base/digest.h"
#include "firn/objects/key_source.h"
#include "firn/objects/store.h"
#include "firn/replication/peers.h"
#include "transport/envelope.h"

namespace firn::replication {
namespace {

/// The other site may have to ask its KMS.
constexpr std::chrono::milliseconds kCallTimeout{15'000};

/// The key that encrypts bucket keys on the link between two sites.
Result<std::string> link_key(const Membership& membership, const Member& peer) {
  TRY_LET(const std::string shared, shared_key(membership, peer));
  return hmac_sha256(shared, "firn bucket keys v1");
}

Error no_master_key(std::string_view site) {
  return client_error(Errc::kms_not_configured,
                      fmt::format("the bucket has encrypted objects, but site {} has no master key. Start its nodes "
                                  "with FIRN_MASTER_KEY or with Vault",
                                  site));
}

Error key_failure(const Error& cause, std::string_view site, std::string_view verb) {
  if (cause.code == Errc::kms_not_configured) return no_master_key(site);
  const std::string& text = cause.message.empty() ? cause.detail : cause.message;
  return client_error(cause.code,
                      fmt::format("site {} cannot {} a bucket key: {} {}", site, verb, to_string(cause.code), text));
}

Task<> fetch_bucket_key(const Services& services, const Member& source, const ReadBucketKey& request) {
  objects::KeySource* const keys = services.store.key_source();
  CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(services.metadata));
  if (!membership) co_return error(Errc::site_conflict, "this site has left its set");
  const std::string& site = membership->own().name;
  if (keys == nullptr || keys->default_master_key().empty()) co_return no_master_key(site);

  const CallOptions options{.timeout = kCallTimeout};
  CO_TRY_LET(FedKey fed, co_await services.peers.call(source, request, options));
  CO_TRY_LET(const std::string pair_key, link_key(*membership, source));
  std::optional<std::string> secret = aead_open(pair_key, to_string(request.id), fed.encrypted_secret);
  if (!secret || secret->size() != kAeadKeyBytes) co_return error(Errc::bad_digest, "a bucket key is invalid");
  objects::BucketKey key{.id = request.id,
                         .secret = *std::move(secret),
                         .bucket = std::move(fed.bucket),
                         .master_key = std::move(fed.master_key)};
  const Result<> adopted = co_await keys->adopt(std::move(key));
  if (!adopted) co_return key_failure(adopted.error(), site, "store");
  co_return Unit{};
}

}  // namespace

Task<FedKey> read_bucket_key(const Services& services, const Caller& caller, const ReadBucketKey& request) {
  const std::string& site = caller.membership.own().name;
  CO_TRY(co_await open_bucket(services, caller, request.bucket));
  objects::KeySource* const keys = services.store.key_source();
  if (keys == nullptr) co_return no_master_key(site);
  const auto found = co_await keys->find(request.id);
  if (!found) co_return key_failure(found.error(), site, "unwrap");
  const objects::BucketKey& key = **found;
  if (!caller.peer.takes(key.bucket)) {
    co_return client_error(Errc::access_denied,
                           fmt::format("the key belongs to a bucket that site {} may not read", caller.peer.name));
  }
  CO_TRY_LET(const std::string pair_key, link_key(caller.membership, caller.peer));
  FedKey fed{.encrypted_secret = aead_seal(pair_key, to_string(key.id), key.secret),
             .bucket = key.bucket,
             .master_key = key.master_key};
  co_return fed;
}

Task<> ensure_bucket_key(const Services& services, const Member& source, const ReadBucketKey& request) {
  objects::KeySource* const keys = services.store.key_source();
  bool known = false;
  if (keys != nullptr) {
    CO_TRY_LET(known, co_await keys->has(request.id));
  }
  if (known) {
    const auto opened = co_await keys->find(request.id);
    if (opened.code() != Errc::kms_unavailable) co_return Unit{};
  }
  const Result<> fetched = co_await fetch_bucket_key(services, source, request);
  // Ciphertext replicates without the master key, which may return later.
  const bool lacks_master_key = fetched.code() == Errc::kms_unavailable || fetched.code() == Errc::kms_not_configured;
  if (known && lacks_master_key) co_return Unit{};
  co_return fetched;
}

}  // namespace firn::replication
