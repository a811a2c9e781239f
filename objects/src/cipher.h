#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/encryption.h"

struct evp_cipher_ctx_st;

/// The format of encrypted bodies and of wrapped keys (docs/internals/formats/encryption.md). No I/O.
namespace firn::objects {

inline constexpr std::size_t kSecretKeyBytes = 32;

/// A 256-bit key that is wiped when it is destroyed.
class SecretKey {
 public:
  SecretKey() = default;
  /// `bytes` must have kSecretKeyBytes.
  explicit SecretKey(std::string_view bytes);
  SecretKey(const SecretKey&) = default;
  SecretKey& operator=(const SecretKey&) = default;
  ~SecretKey();

  static SecretKey random();
  std::string_view text() const { return as_text(bytes_); }
  MutableBytes bytes() { return bytes_; }

 private:
  std::array<std::byte, kSecretKeyBytes> bytes_{};
};

/// Wipes a string at the end of a scope.
class Wiper {
 public:
  explicit Wiper(std::string& secret) : secret_(secret) {}
  ~Wiper();
  Wiper(const Wiper&) = delete;
  Wiper& operator=(const Wiper&) = delete;

 private:
  std::string& secret_;
};

using CipherTag = std::array<std::byte, metadata::kCipherTagBytes>;

/// AES-256-GCM over numbered blocks. A block may be passed in pieces of any size. Not thread-safe.
class BlockCipher {
 public:
  enum class Direction : std::uint8_t { decrypt, encrypt };
  explicit BlockCipher(Direction direction);

  void set_key(const SecretKey& key);
  void begin(std::uint64_t block);
  /// Writes as many bytes to `out`, which may be the start of `in`.
  void update(ByteView in, std::byte* out);
  /// Ends an encrypted block.
  CipherTag seal();
  /// Ends a decrypted block. Its plaintext must not be used before this has returned true.
  bool verify(CipherTag tag);

 private:
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
};

/// A bucket key, or a customer key with a zero id.
struct WrappingKey {
  Uuid id;
  SecretKey secret;
};

/// Stores `data_key` in the run. The result is valid only for the run's present position and lengths.
void wrap_key(const SecretKey& data_key, const WrappingKey& wrapping, metadata::CipherRun& run);
/// Errc::corrupt for another wrapping key or a changed run, unsupported_version.
Result<SecretKey> unwrap_key(const metadata::CipherRun& run, const SecretKey& wrapping);

/// The value for `Encryption::customer_check`, with a new salt.
std::string make_customer_check(std::string_view customer_key);
bool matches_customer_check(std::string_view check, std::string_view customer_key);
/// The entity tag of an SSE-C body. It is the same for equal parts of one upload, and reveals nothing without the key.
std::string customer_etag(const SecretKey& customer_key, std::string_view check, std::string_view md5_etag);

/// The stored length of a body that is encrypted as one run.
std::uint64_t encrypted_bytes(std::uint64_t plain_bytes);

/// Encrypts one body under a new random key. There is no way to pass a key in or to go back, so no key encrypts two
/// blocks under one number.
class BodyEncryptor {
 public:
  BodyEncryptor();

  /// The plaintext that still fits into the current block.
  std::size_t room() const { return metadata::kCipherBlockBytes - in_block_; }
  /// Whether the current block has bytes, and therefore needs `end_block`.
  bool in_block() const { return in_block_ > 0; }
  /// In place; at most `room` bytes.
  void encrypt(MutableBytes bytes);
  /// Returns the tag to store behind the block. Only the body's last block may end before it is full.
  CipherTag end_block();
  /// The run of the whole body, which must not be empty.
  metadata::CipherRun finish(const WrappingKey& wrapping) const;

 private:
  SecretKey key_;
  BlockCipher cipher_;
  std::uint64_t blocks_ = 0, plain_bytes_ = 0;
  std::size_t in_block_ = 0;
};

/// Returns the ciphertext of a body in memory, and appends its run to `runs` unless it is empty.
std::string encrypt_body(std::string_view plain, const WrappingKey& wrapping, std::vector<metadata::CipherRun>& runs);

/// The blocks of one run that hold a part of a range.
struct RunPiece {
  metadata::CipherRun whole;  ///< Has the wrapped key.
  metadata::CipherRun part;   ///< Has no key.
};
struct CipherRange {
  ByteRange stored;  ///< The blocks of all pieces, as a range of the stored body.
  std::vector<RunPiece> pieces;
};

/// Finds the blocks of a range of plaintext. Errc::corrupt if the runs are inconsistent or end before the range.
Result<CipherRange> locate(const std::vector<metadata::CipherRun>& runs, ByteRange range);

}  // namespace firn::objects
