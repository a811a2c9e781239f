#include "src/protection.h"

#include <string>
#include <utility>

#include "firn/metadata/entry_value.h"
#include "firn/objects/encryption.h"
#include "firn/objects/key_source.h"
#include "firn/objects/settings_cache.h"
#include "firn/objects/store.h"

namespace firn::objects {
namespace {

using metadata::Encryption;
using metadata::EncryptionMode;

Error key_not_applicable() {
  return client_error(Errc::invalid_request, "The encryption parameters are not applicable to this object.");
}

Result<WrappingKey> wrapping_key(const BucketKey& key) {
  if (key.secret.size() != kSecretKeyBytes) return error(Errc::corrupt, "a bucket key has the wrong length");
  return WrappingKey{key.id, SecretKey(key.secret)};
}

/// The customer key has been checked.
Task<Protection> with_key(KeySource* source, BucketId bucket, Encryption encryption, std::string_view customer_key) {
  Protection protection{std::move(encryption), std::nullopt};
  if (protection.encryption.mode == EncryptionMode::sse_c) {
    protection.key = WrappingKey{Uuid{}, SecretKey(customer_key)};
    co_return protection;
  }
  if (source == nullptr) co_return Errc::kms_not_configured;
  CO_TRY_LET(const BucketKeyPtr key, co_await source->current(bucket, protection.encryption.kms_key));
  CO_TRY_LET(protection.key, wrapping_key(*key));
  co_return protection;
}

}  // namespace

Encryption customer_encryption(std::string_view customer_key) {
  return {.mode = EncryptionMode::sse_c, .customer_check = make_customer_check(customer_key)};
}

Result<> check_customer_key(const Encryption& stored, std::string_view customer_key) {
  if (stored.mode != EncryptionMode::sse_c) return customer_key.empty() ? Result<>() : key_not_applicable();
  if (customer_key.empty()) {
    return client_error(Errc::invalid_request,
                        "The object was stored using a form of Server Side Encryption. The correct parameters must be "
                        "provided to retrieve the object.");
  }
  if (matches_customer_check(stored.customer_check, customer_key)) return Unit{};
  return client_error(Errc::access_denied,
                      "Requests specifying Server Side Encryption with Customer provided keys must provide the correct "
                      "secret key.");
}

Result<> check_customer_key_of_upload(const Encryption& upload, std::string_view customer_key) {
  if (upload.mode != EncryptionMode::sse_c) return customer_key.empty() ? Result<>() : key_not_applicable();
  if (customer_key.empty()) {
    return client_error(Errc::invalid_request,
                        "The multipart upload initiate requested encryption. Subsequent part requests must include the "
                        "appropriate encryption parameters.");
  }
  if (matches_customer_check(upload.customer_check, customer_key)) return Unit{};
  return client_error(Errc::invalid_request,
                      "The provided encryption parameters did not match the ones used originally.");
}

Task<Encryption> default_encryption(Store& store, BucketId bucket, metadata::ReadToken token) {
  BucketSettingsPtr settings = store.settings().cached(bucket, token);
  if (!settings) {
    CO_TRY_LET(settings, co_await store.settings().read(bucket, token));
  }
  const std::string* const value = settings->find("encryption");
  if (value == nullptr)
    co_return Encryption{.mode = store.encrypts_by_default() ? EncryptionMode::sse_kms : EncryptionMode::none};
  co_return metadata::decode_value<Encryption>(*value);
}

Task<Protection> protect_new(Store& store, BucketId bucket, Encryption asked, std::string_view customer_key,
                             metadata::ReadToken token) {
  if (!asked.is_on()) {
    CO_TRY_LET(asked, co_await default_encryption(store, bucket, token));
  }
  const bool by_customer = asked.mode == EncryptionMode::sse_c;
  if (customer_key.size() != (by_customer ? kSecretKeyBytes : 0)) {
    co_return client_error(Errc::invalid_request, "SSE-C needs a 256-bit key, and no other encryption takes one.");
  }
  if (!asked.is_on()) co_return Protection{};
  if (by_customer) asked = customer_encryption(customer_key);
  co_return co_await with_key(store.key_source(), bucket, std::move(asked), customer_key);
}

Task<Protection> protect_part(Store& store, BucketId bucket, Encryption upload, std::string_view customer_key) {
  CO_TRY(check_customer_key_of_upload(upload, customer_key));
  if (!upload.is_on()) co_return Protection{};
  co_return co_await with_key(store.key_source(), bucket, std::move(upload), customer_key);
}

bool may_share_bytes(const Encryption& first, const Encryption& second) {
  return first.is_on() == second.is_on() && first.mode != EncryptionMode::sse_c && second.mode != EncryptionMode::sse_c;
}

Result<CipherRange> locate(const metadata::Object& object, ByteRange range) {
  if (object.attributes.encryption.is_on()) return locate(object.cipher, range);
  if (!object.cipher.empty()) return error(Errc::corrupt, "a plain version has encrypted runs");
  return CipherRange{range, {}};
}

Task<SecretKey> DataKeys::unwrap(const metadata::CipherRun& run) {
  if (!last_ || last_->id != run.bucket_key) {
    if (source_ == nullptr) co_return Errc::kms_not_configured;
    CO_TRY_LET(const BucketKeyPtr key, co_await source_->find(run.bucket_key));
    CO_TRY_LET(last_, wrapping_key(*key));
  }
  co_return unwrap_key(run, last_->secret);
}

Task<std::vector<metadata::CipherRun>> rewrap(KeySource* source, std::vector<RunPiece> pieces,
                                              const Protection& target) {
  std::vector<metadata::CipherRun> runs;
  runs.reserve(pieces.size());
  DataKeys keys(source);
  for (RunPiece& piece : pieces) {
    FIRN_ASSERT(target.key.has_value());
    CO_TRY_LET(const SecretKey key, co_await keys.unwrap(piece.whole));
    wrap_key(key, *target.key, runs.emplace_back(std::move(piece.part)));
  }
  co_return runs;
}

}  // namespace firn::objects
