#include "firn/metadata/ciphertext.h"

#include <array>
#include <span>
#include <string_view>

#include "firn/base/digest.h"

namespace firn::metadata {
namespace {

constexpr std::uint64_t kRunBytesMax = 5ULL << 40;  // AWS's largest object.

/// A run has exactly the blocks that its plaintext touches.
bool has_valid_lengths(const CipherRun& run) {
  if (run.plain_bytes == 0 || run.plain_bytes > kRunBytesMax || run.skip_bytes >= kCipherBlockBytes) return false;
  const std::uint64_t end = run.skip_bytes + run.plain_bytes;
  const std::uint64_t blocks = (end + kCipherBlockBytes - 1) / kCipherBlockBytes;
  return run.stored_bytes >= end + blocks * kCipherTagBytes && run.stored_bytes <= blocks * kStoredBlockBytes;
}

bool has_valid_key(const CipherRun& run, EncryptionMode mode) {
  return run.wrapped_key.size() >= kDataKeyIdBytes && run.wrapped_key.size() <= kWrappedKeyBytesMax &&
         (run.bucket_key == Uuid{}) == (mode == EncryptionMode::sse_c);
}

}  // namespace

Result<> check_cipher(EncryptionMode mode, std::uint64_t size_bytes, const std::vector<CipherRun>& runs) {
  if (mode == EncryptionMode::none) {
    return runs.empty() ? Result<>() : error(Errc::invalid_argument, "a plain body has cipher runs");
  }
  if (mode > EncryptionMode::sse_c) return error(Errc::invalid_argument, "unknown encryption mode");
  if (runs.size() > kCipherRunsMax) {
    return client_error(Errc::invalid_argument, "The object would consist of too many encrypted ranges.");
  }
  std::uint64_t total = 0;
  for (const CipherRun& run : runs) {
    if (!has_valid_key(run, mode)) return error(Errc::invalid_argument, "a key does not fit the encryption mode");
    if (!has_valid_lengths(run)) return error(Errc::invalid_argument, "a cipher run has invalid lengths");
    total += run.plain_bytes;
  }
  return total == size_bytes ? Result<>() : error(Errc::invalid_argument, "cipher runs do not add up to the body");
}

std::string ciphertext_id(const Object& version) {
  if (version.cipher.empty()) return {};
  Hasher hasher(HashAlgorithm::sha256);
  for (const CipherRun& run : version.cipher) {
    hasher.update(as_bytes(std::string_view(run.wrapped_key).substr(0, kDataKeyIdBytes)));
    const std::array blocks{run.first_block, run.stored_bytes};
    hasher.update(std::as_bytes(std::span(blocks)));
  }
  return hasher.finish();
}

Object stored_form(const Object& version) {
  return {.size_bytes = version.stored_bytes(),
          .slices = version.slices,
          .version = version.version,
          .tiered = version.tiered};
}

}  // namespace firn::metadata
