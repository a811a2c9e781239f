#include "firn/base/aead.h"

#include <openssl/evp.h>

#include <memory>
#include <span>

#include "firn/base/assert.h"
#include "firn/base/digest.h"

namespace firn {
namespace {

constexpr std::size_t kNonceBytes = 12;
constexpr std::size_t kTagBytes = 16;

using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* bytes_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

void check(int status) { FIRN_ASSERT(status == 1); }

Cipher begin(std::string_view key, std::string_view nonce, std::string_view context, bool encrypt) {
  FIRN_ASSERT(key.size() == kAeadKeyBytes);
  static const EVP_CIPHER* const algorithm = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);  // Fetching is slow.
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  FIRN_ASSERT(cipher != nullptr);
  check(EVP_CipherInit_ex(cipher.get(), algorithm, nullptr, bytes_of(key), bytes_of(nonce), encrypt ? 1 : 0));
  int written = 0;
  if (!context.empty()) {
    check(EVP_CipherUpdate(cipher.get(), nullptr, &written, bytes_of(context), static_cast<int>(context.size())));
  }
  return cipher;
}

/// False if the tag does not match.
bool finish(const Cipher& cipher, std::string_view in, char* out) {
  auto* const to = reinterpret_cast<unsigned char*>(out);
  int written = 0;
  if (!in.empty()) check(EVP_CipherUpdate(cipher.get(), to, &written, bytes_of(in), static_cast<int>(in.size())));
  return EVP_CipherFinal_ex(cipher.get(), to + written, &written) == 1;
}

}  // namespace

std::string aead_seal(std::string_view key, std::string_view context, std::string_view plaintext) {
  std::string sealed(kNonceBytes + plaintext.size() + kTagBytes, '\0');
  fill_random(std::as_writable_bytes(std::span(sealed.data(), kNonceBytes)));
  const Cipher cipher = begin(key, sealed, context, true);
  const bool done = finish(cipher, plaintext, sealed.data() + kNonceBytes);
  FIRN_ASSERT(done);
  check(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, &sealed[sealed.size() - kTagBytes]));
  return sealed;
}

std::optional<std::string> aead_open(std::string_view key, std::string_view context, std::string_view sealed) {
  if (sealed.size() < kNonceBytes + kTagBytes) return std::nullopt;
  const Cipher cipher = begin(key, sealed, context, false);
  std::string tag(sealed.substr(sealed.size() - kTagBytes));
  check(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()));
  std::string plaintext(sealed.size() - kNonceBytes - kTagBytes, '\0');
  if (!finish(cipher, sealed.substr(kNonceBytes, plaintext.size()), plaintext.data())) return std::nullopt;
  return plaintext;
}

std::string aead_key() {
  std::string key(kAeadKeyBytes, '\0');
  fill_random(std::as_writable_bytes(std::span(key)));
  return key;
}

}  // namespace firn
