#include "src/cipher.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <initializer_list>
#include <span>
#include <utility>

#include "firn/base/assert.h"
#include "firn/base/digest.h"

namespace firn::objects {
namespace {

using metadata::CipherRun;
using metadata::kCipherBlockBytes;
using metadata::kCipherTagBytes;
using metadata::kStoredBlockBytes;

constexpr char kFormatVersion = 1;
constexpr std::size_t kSaltBytes = 16;
/// A salt or a key id, and the version.
constexpr std::size_t kHeadBytes = kSaltBytes + 1;
constexpr std::size_t kWrappedKeyBytes = kHeadBytes + kSecretKeyBytes + kCipherTagBytes;
constexpr std::size_t kShortMacBytes = 16;
constexpr std::size_t kNonceBytes = 12;
/// Far above the largest object, and low enough that no sum of a record's lengths overflows.
constexpr std::uint64_t kRunBytesMax = std::uint64_t{1} << 44;

/// Fetched once: OpenSSL 3 otherwise looks the algorithm up, under a lock, for every context.
const EVP_CIPHER* aes_gcm() {
  static const EVP_CIPHER* const cipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  return cipher;
}

unsigned char* octets(std::byte* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* octets(ByteView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
MutableBytes bytes_of(std::string& text) { return std::as_writable_bytes(std::span(text)); }

void append_big_endian(std::string& out, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) out += static_cast<char>(number >> shift);
}

/// A key of its own for each data key and run, so that a bucket key can wrap any number of data keys.
SecretKey derive(const SecretKey& wrapping, std::string_view head, const CipherRun& run) {
  std::string context = "firn data key";
  context += head;
  for (const std::uint64_t number : {run.first_block, run.skip_bytes, run.plain_bytes, run.stored_bytes}) {
    append_big_endian(context, number);
  }
  std::string derived = hmac_sha256(wrapping.text(), context);
  const Wiper wiper(derived);
  return SecretKey(derived);
}

std::string customer_check(std::string head, std::string_view customer_key) {
  head += hmac_sha256(customer_key, "firn customer key" + head).substr(0, kShortMacBytes);
  return head;
}

std::uint64_t blocks_for(std::uint64_t plain_bytes) {
  return (plain_bytes + kCipherBlockBytes - 1) / kCipherBlockBytes;
}

/// The run's first and last block both hold some of its plaintext.
bool is_consistent(const CipherRun& run) {
  if (run.plain_bytes == 0 || run.plain_bytes > kRunBytesMax || run.skip_bytes >= kCipherBlockBytes) return false;
  const std::uint64_t end = run.skip_bytes + run.plain_bytes;
  return run.stored_bytes >= encrypted_bytes(end) && run.stored_bytes <= blocks_for(end) * kStoredBlockBytes;
}

}  // namespace

SecretKey::SecretKey(std::string_view bytes) {
  FIRN_ASSERT(bytes.size() == bytes_.size());
  std::ranges::copy(as_bytes(bytes), bytes_.begin());
}

SecretKey::~SecretKey() { OPENSSL_cleanse(bytes_.data(), bytes_.size()); }

SecretKey SecretKey::random() {
  SecretKey key;
  fill_random(key.bytes_);
  return key;
}

Wiper::~Wiper() {
  if (!secret_.empty()) OPENSSL_cleanse(secret_.data(), secret_.size());
}

// The calls below fail only without memory or without AES. Freeing a context wipes its key schedule.

BlockCipher::BlockCipher(Direction direction) : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  const int encrypts = direction == Direction::encrypt ? 1 : 0;
  FIRN_ASSERT(context_ && EVP_CipherInit_ex2(context_.get(), aes_gcm(), nullptr, nullptr, encrypts, nullptr) == 1);
}

void BlockCipher::set_key(const SecretKey& key) {
  FIRN_ASSERT(EVP_CipherInit_ex2(context_.get(), nullptr, octets(as_bytes(key.text())), nullptr, -1, nullptr) == 1);
}

void BlockCipher::begin(std::uint64_t block) {
  std::array<unsigned char, kNonceBytes> nonce{};
  for (std::size_t i = 0; i < sizeof block; ++i) {
    nonce[kNonceBytes - 1 - i] = static_cast<unsigned char>(block >> (8 * i));
  }
  FIRN_ASSERT(EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, nonce.data(), -1, nullptr) == 1);
}

void BlockCipher::update(ByteView in, std::byte* out) {
  int written = 0;
  FIRN_ASSERT(EVP_CipherUpdate(context_.get(), octets(out), &written, octets(in), static_cast<int>(in.size())) == 1);
  FIRN_ASSERT(std::cmp_equal(written, in.size()));
}

CipherTag BlockCipher::seal() {
  CipherTag tag{};
  int written = 0;
  FIRN_ASSERT(EVP_CipherFinal_ex(context_.get(), octets(tag.data()), &written) == 1);
  FIRN_ASSERT(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, kCipherTagBytes, tag.data()) == 1);
  return tag;
}

bool BlockCipher::verify(CipherTag tag) {
  int written = 0;
  FIRN_ASSERT(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, kCipherTagBytes, tag.data()) == 1);
  return EVP_CipherFinal_ex(context_.get(), octets(tag.data()), &written) == 1;
}

void wrap_key(const SecretKey& data_key, const WrappingKey& wrapping, CipherRun& run) {
  // The id stays the same when the key is wrapped again, so equal ciphertext can be recognised without any key.
  std::string wrapped = hmac_sha256(data_key.text(), "firn key id").substr(0, kSaltBytes) + kFormatVersion;
  BlockCipher cipher(BlockCipher::Direction::encrypt);
  cipher.set_key(derive(wrapping.secret, wrapped, run));
  cipher.begin(0);
  wrapped.resize(kHeadBytes + kSecretKeyBytes);
  cipher.update(as_bytes(data_key.text()), &bytes_of(wrapped)[kHeadBytes]);
  wrapped += as_text(cipher.seal());
  run.bucket_key = wrapping.id;
  run.wrapped_key = std::move(wrapped);
}

Result<SecretKey> unwrap_key(const CipherRun& run, const SecretKey& wrapping) {
  const std::string_view wrapped = run.wrapped_key;
  if (wrapped.size() >= kHeadBytes && wrapped[kSaltBytes] > kFormatVersion) {
    return error(Errc::unsupported_version, "a data key has a newer format");
  }
  if (wrapped.size() != kWrappedKeyBytes) return error(Errc::corrupt, "a data key has the wrong length");
  BlockCipher cipher(BlockCipher::Direction::decrypt);
  cipher.set_key(derive(wrapping, wrapped.substr(0, kHeadBytes), run));
  cipher.begin(0);
  SecretKey key;
  cipher.update(as_bytes(wrapped.substr(kHeadBytes, kSecretKeyBytes)), key.bytes().data());
  CipherTag tag{};
  std::ranges::copy(as_bytes(wrapped).last(tag.size()), tag.begin());
  if (!cipher.verify(tag)) return error(Errc::corrupt, "a data key fails authentication");
  return key;
}

std::string make_customer_check(std::string_view customer_key) {
  std::string head(kHeadBytes, kFormatVersion);
  fill_random(bytes_of(head).first(kSaltBytes));
  return customer_check(std::move(head), customer_key);
}

bool matches_customer_check(std::string_view check, std::string_view customer_key) {
  return customer_key.size() == kSecretKeyBytes &&
         equal_in_constant_time(check, customer_check(std::string(check.substr(0, kHeadBytes)), customer_key));
}

std::string customer_etag(const SecretKey& customer_key, std::string_view check, std::string_view md5_etag) {
  std::string context = "firn entity tag";
  context.append(check).append(md5_etag);
  return to_hex(hmac_sha256(customer_key.text(), context).substr(0, kShortMacBytes));
}

std::uint64_t encrypted_bytes(std::uint64_t plain_bytes) {
  return plain_bytes + blocks_for(plain_bytes) * kCipherTagBytes;
}

BodyEncryptor::BodyEncryptor() : key_(SecretKey::random()), cipher_(BlockCipher::Direction::encrypt) {
  cipher_.set_key(key_);
}

void BodyEncryptor::encrypt(MutableBytes bytes) {
  if (bytes.empty()) return;
  FIRN_ASSERT(bytes.size() <= room());
  if (in_block_ == 0) {
    FIRN_ASSERT(plain_bytes_ == blocks_ * kCipherBlockBytes);
    cipher_.begin(blocks_++);
  }
  cipher_.update(bytes, bytes.data());
  in_block_ += bytes.size();
  plain_bytes_ += bytes.size();
}

CipherTag BodyEncryptor::end_block() {
  FIRN_ASSERT(in_block());
  in_block_ = 0;
  return cipher_.seal();
}

CipherRun BodyEncryptor::finish(const WrappingKey& wrapping) const {
  FIRN_ASSERT(!in_block() && plain_bytes_ > 0);
  CipherRun run;
  run.plain_bytes = plain_bytes_;
  run.stored_bytes = encrypted_bytes(plain_bytes_);
  wrap_key(key_, wrapping, run);
  return run;
}

std::string encrypt_body(std::string_view plain, const WrappingKey& wrapping, std::vector<CipherRun>& runs) {
  std::string stored;
  if (plain.empty()) return stored;
  stored.reserve(encrypted_bytes(plain.size()));
  BodyEncryptor encryptor;
  while (!plain.empty()) {
    const std::string_view block = plain.substr(0, kCipherBlockBytes);
    plain.remove_prefix(block.size());
    stored += block;
    encryptor.encrypt(bytes_of(stored).last(block.size()));
    stored += as_text(encryptor.end_block());
  }
  runs.push_back(encryptor.finish(wrapping));
  return stored;
}

Result<CipherRange> locate(const std::vector<CipherRun>& runs, ByteRange range) {
  CipherRange found;
  std::uint64_t plain_begin = 0, stored_begin = 0;
  for (const CipherRun& run : runs) {
    if (plain_begin >= range.end()) break;
    if (!is_consistent(run)) return error(Errc::corrupt, "the lengths of an encrypted run are inconsistent");
    const std::uint64_t begin = std::max(range.offset, plain_begin);
    const std::uint64_t end = std::min(range.end(), plain_begin + run.plain_bytes);
    if (begin < end) {
      const std::uint64_t offset = run.skip_bytes + (begin - plain_begin);
      const std::uint64_t first = offset / kCipherBlockBytes;
      const std::uint64_t stored_end = std::min(run.stored_bytes, blocks_for(offset + end - begin) * kStoredBlockBytes);
      CipherRun part;
      part.first_block = run.first_block + first;
      part.skip_bytes = offset % kCipherBlockBytes;
      part.plain_bytes = end - begin;
      part.stored_bytes = stored_end - first * kStoredBlockBytes;
      if (found.pieces.empty()) found.stored.offset = stored_begin + first * kStoredBlockBytes;
      found.stored.length += part.stored_bytes;
      found.pieces.push_back({run, std::move(part)});
    }
    plain_begin += run.plain_bytes;
    stored_begin += run.stored_bytes;
  }
  if (plain_begin < range.end()) return error(Errc::corrupt, "the encrypted runs are shorter than the object");
  return found;
}

}  // namespace firn::objects
