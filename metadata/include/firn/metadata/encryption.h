#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"

/// How a version is encrypted (docs/internals/formats/encryption.md). Members are stored by position (wire.h): append
/// only.
namespace firn::metadata {

/// The kind of the cluster's entries that store wrapped keys.
inline constexpr const char* kWrappedKeyKind = "kms-key";

/// A body is encrypted in blocks. Each is stored with its tag behind it, and only the last may be shorter.
inline constexpr std::uint64_t kCipherBlockBytes = 65'520;
inline constexpr std::uint64_t kCipherTagBytes = 16;
inline constexpr std::uint64_t kStoredBlockBytes = kCipherBlockBytes + kCipherTagBytes;

/// The numbers are on disk.
enum class EncryptionMode : std::uint8_t { none = 0, sse_s3 = 1, sse_kms = 2, sse_c = 3 };

/// The encryption that a client asked for. It holds no key.
struct Encryption {
  EncryptionMode mode = EncryptionMode::none;
  std::string kms_key = {};         ///< SSE-KMS: the key as the client named it. Empty: the default key.
  std::string kms_context = {};     ///< SSE-KMS: the encryption context, as sent.
  bool bucket_key_enabled = false;  ///< Only repeated to clients: Firn always uses bucket keys.
  std::string customer_check = {};  ///< SSE-C: a salt and a MAC that recognise the right key.

  bool is_on() const { return mode != EncryptionMode::none; }
  friend bool operator==(const Encryption&, const Encryption&) = default;
};

/// Consecutive blocks of one encrypted body, and the part of their plaintext that belongs to the version.
struct CipherRun {
  Uuid bucket_key;          ///< The key that wraps the data key. Zero for SSE-C.
  std::string wrapped_key;  ///< The body's random data key.
  std::uint64_t first_block = 0;
  std::uint64_t skip_bytes = 0;  ///< Plaintext of the first block that lies before the run.
  std::uint64_t plain_bytes = 0;
  std::uint64_t stored_bytes = 0;
  friend bool operator==(const CipherRun&, const CipherRun&) = default;
};

/// The stored length of a body of `size_bytes`. `runs` is empty for a plain or an empty body.
inline std::uint64_t stored_bytes(std::uint64_t size_bytes, const std::vector<CipherRun>& runs) {
  if (runs.empty()) return size_bytes;
  std::uint64_t total = 0;
  for (const CipherRun& run : runs) total += run.stored_bytes;
  return total;
}

}  // namespace firn::metadata
