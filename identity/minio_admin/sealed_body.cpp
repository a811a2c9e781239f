#include "sealed_body.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>
#if !OPENSSL_VERSION_PREREQ(3, 2)
#include <argon2.h>
#endif

#include <algorithm>
#include <array>
#include <memory>

#include "firn/base/try.h"

namespace firn::minio_admin {
namespace {

constexpr std::size_t kSaltBytes = 32, kNonceBytes = 8, kHeaderBytes = kSaltBytes + 1 + kNonceBytes;
constexpr std::size_t kFragmentBytes = 16 << 10, kTagBytes = 16;
enum Algorithm : std::uint8_t { argon2_aes = 0, argon2_chacha = 1, pbkdf2_aes = 2 };

// The format fixes the costs, so a client cannot raise them.
constexpr std::uint32_t kArgon2Passes = 1, kArgon2KiB = 64 << 10, kArgon2Lanes = 4;
constexpr int kPbkdf2Rounds = 8192;

using Tag = std::array<std::uint8_t, kTagBytes>;

const std::uint8_t* bytes(std::string_view text) { return reinterpret_cast<const std::uint8_t*>(text.data()); }
std::uint8_t* writable(std::string& text) { return reinterpret_cast<std::uint8_t*>(text.data()); }

Error invalid_body() {
  return client_error(Errc::invalid_argument, "The body is not encrypted with the secret key of the request.");
}

Result<Algorithm> algorithm_of(std::string_view sealed) {
  if (sealed.size() < kHeaderBytes || bytes(sealed)[kSaltBytes] > pbkdf2_aes) return invalid_body();
  return static_cast<Algorithm>(sealed[kSaltBytes]);
}

/// Encrypts or decrypts the fragments of one body, in order.
class Stream {
 public:
  Stream(const BodyKey& key, std::string_view header)
      : key_(key), cipher_(header[kSaltBytes] == argon2_chacha ? EVP_chacha20_poly1305() : EVP_aes_256_gcm()) {
    std::copy_n(bytes(header) + kSaltBytes + 1, kNonceBytes, nonce_.begin());
    std::string nothing;
    Tag tag{};
    valid_ = context_ != nullptr && crypt(true, {}, {}, nothing, tag);
    associated_.assign(1, '\0').append(tag.begin(), tag.end());
  }

  bool seal(std::string_view plain, bool last, std::string& out) {
    Tag tag{};
    if (!valid_ || !crypt(true, associated(last), plain, out, tag)) return false;
    out.append(tag.begin(), tag.end());
    return true;
  }

  bool open(std::string_view fragment, bool last, std::string& out) {
    if (!valid_ || fragment.size() < kTagBytes) return false;
    Tag tag{};
    std::copy_n(bytes(fragment) + fragment.size() - kTagBytes, kTagBytes, tag.begin());
    return crypt(false, associated(last), fragment.substr(0, fragment.size() - kTagBytes), out, tag);
  }

 private:
  std::string_view associated(bool last) {
    associated_.front() = last ? '\x80' : '\0';
    return associated_;
  }

  bool crypt(bool encrypt, std::string_view associated, std::string_view in, std::string& out, Tag& tag) {
    for (std::size_t i = 0; i < 4; ++i) nonce_[kNonceBytes + i] = static_cast<std::uint8_t>(counter_ >> (8 * i));
    ++counter_;
    EVP_CIPHER_CTX* const context = context_.get();
    int length = 0;
    const auto update = [&](std::uint8_t* to, std::string_view from) {
      return from.empty() || EVP_CipherUpdate(context, to, &length, bytes(from), static_cast<int>(from.size())) == 1;
    };
    const std::size_t offset = out.size();
    out.resize(offset + in.size());
    Tag unused{};
    return EVP_CipherInit_ex(context, cipher_, nullptr, key_.data(), nonce_.data(), encrypt ? 1 : 0) == 1 &&
           update(nullptr, associated) && update(writable(out) + offset, in) &&
           (encrypt || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1) &&
           EVP_CipherFinal_ex(context, unused.data(), &length) == 1 &&
           (!encrypt || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
  }

  const BodyKey& key_;
  const EVP_CIPHER* cipher_;
  std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
  std::array<std::uint8_t, kNonceBytes + 4> nonce_{};
  std::uint32_t counter_ = 0;
  std::string associated_;
  bool valid_ = false;
};

#if OPENSSL_VERSION_PREREQ(3, 2)
Result<BodyKey> derive_by_argon2(std::string secret, std::string salt) {
  std::uint32_t passes = kArgon2Passes, memory_kib = kArgon2KiB, lanes = kArgon2Lanes;
  const std::array parameters{
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_PASSWORD, secret.data(), secret.size()),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, salt.data(), salt.size()),
      OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_ITER, &passes),
      OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_ARGON2_MEMCOST, &memory_kib),
      OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_ARGON2_LANES, &lanes),
      OSSL_PARAM_construct_end(),
  };
  const std::unique_ptr<EVP_KDF, decltype(&EVP_KDF_free)> function(EVP_KDF_fetch(nullptr, "ARGON2ID", nullptr),
                                                                   EVP_KDF_free);
  const std::unique_ptr<EVP_KDF_CTX, decltype(&EVP_KDF_CTX_free)> context(EVP_KDF_CTX_new(function.get()),
                                                                          EVP_KDF_CTX_free);
  BodyKey key{};
  if (context && EVP_KDF_derive(context.get(), key.data(), key.size(), parameters.data()) == 1) return key;
  ERR_clear_error();  // A leftover error would fail this thread's next TLS call.
  return error(Errc::internal, "Argon2 failed");
}
#else
Result<BodyKey> derive_by_argon2(std::string secret, std::string salt) {
  BodyKey key{};
  argon2_context context{};
  context.out = key.data();
  context.outlen = static_cast<std::uint32_t>(key.size());
  context.pwd = writable(secret);
  context.pwdlen = static_cast<std::uint32_t>(secret.size());
  context.salt = writable(salt);
  context.saltlen = kSaltBytes;
  context.t_cost = kArgon2Passes;
  context.m_cost = kArgon2KiB;
  context.lanes = kArgon2Lanes;
  context.threads = 1;
  context.version = ARGON2_VERSION_13;
  if (const int failure = argon2id_ctx(&context); failure != ARGON2_OK) {
    return error(Errc::internal, std::string("Argon2: ") + argon2_error_message(failure));
  }
  return key;
}
#endif

}  // namespace

Result<BodyKey> derive_body_key(std::string_view password, std::string_view sealed) {
  TRY_LET(const Algorithm algorithm, algorithm_of(sealed));
  BodyKey key{};
  if (algorithm == pbkdf2_aes) {
    if (PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), bytes(sealed), kSaltBytes, kPbkdf2Rounds,
                          EVP_sha256(), static_cast<int>(key.size()), key.data()) == 1) {
      return key;
    }
    return error(Errc::internal, "PBKDF2 failed");
  }
  return derive_by_argon2(std::string(password), std::string(sealed.substr(0, kSaltBytes)));
}

Result<std::string> open_body(const BodyKey& key, std::string_view sealed) {
  TRY(algorithm_of(sealed));
  Stream stream(key, sealed);
  sealed.remove_prefix(kHeaderBytes);
  std::string plain;
  do {
    const std::string_view fragment = sealed.substr(0, kFragmentBytes + kTagBytes);
    sealed.remove_prefix(fragment.size());
    if (!stream.open(fragment, sealed.empty(), plain)) return invalid_body();
  } while (!sealed.empty());
  return plain;
}

Result<std::string> seal_body(std::string_view password, std::string_view plain, bool uses_argon2) {
  std::string sealed(kHeaderBytes, '\0');
  if (RAND_bytes(writable(sealed), kHeaderBytes) != 1) return error(Errc::internal, "no random bytes");
  sealed[kSaltBytes] = static_cast<char>(uses_argon2 ? argon2_aes : pbkdf2_aes);
  TRY_LET(const BodyKey key, derive_body_key(password, sealed));
  Stream stream(key, sealed);
  do {
    const std::string_view fragment = plain.substr(0, kFragmentBytes);
    plain.remove_prefix(fragment.size());
    if (!stream.seal(fragment, plain.empty(), sealed)) return error(Errc::internal, "cannot encrypt a response");
  } while (!plain.empty());
  return sealed;
}

}  // namespace firn::minio_admin
