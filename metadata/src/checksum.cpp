#include "firn/metadata/checksum.h"

#include "firn/hash/checksum.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace firn::metadata {

namespace {

std::string big_endian(std::uint64_t value, std::size_t bytes) {
  std::string raw(bytes, '\0');
  for (std::size_t i = 0; i < bytes; ++i) raw[bytes - 1 - i] = static_cast<char>(value >> (8 * i));
  return raw;
}

std::optional<Hasher> hasher_of(ChecksumAlgorithm algorithm) {
  switch (algorithm) {
    case ChecksumAlgorithm::sha1:
      return Hasher(HashAlgorithm::sha1);
    case ChecksumAlgorithm::sha256:
      return Hasher(HashAlgorithm::sha256);
    case ChecksumAlgorithm::sha512:
      return Hasher(HashAlgorithm::sha512);
    case ChecksumAlgorithm::md5:
      return Hasher(HashAlgorithm::md5);
    default:
      return std::nullopt;
  }
}

}  // namespace

/// The library's own streams: beside the MD5 that every body has, faster ones would save nothing.
struct RunningChecksum::Xxhash {
  XXH64_state_t xxh64;
  XXH3_state_t xxh3;  // For both 64 and 128 bits, which differ only in the digest.
};

RunningChecksum::RunningChecksum(ChecksumAlgorithm algorithm) : algorithm_(algorithm), hasher_(hasher_of(algorithm)) {
  if (hasher_ || algorithm == ChecksumAlgorithm::none || is_crc(algorithm)) return;
  xxhash_ = std::make_unique<Xxhash>();
  XXH64_reset(&xxhash_->xxh64, 0);
  XXH3_64bits_reset(&xxhash_->xxh3);
}
RunningChecksum::~RunningChecksum() = default;
RunningChecksum::RunningChecksum(RunningChecksum&&) noexcept = default;
RunningChecksum& RunningChecksum::operator=(RunningChecksum&&) noexcept = default;

void RunningChecksum::update(ByteView bytes) {
  switch (algorithm_) {
    case ChecksumAlgorithm::none:
      return;
    case ChecksumAlgorithm::crc32:
      crc_ = crc32(static_cast<std::uint32_t>(crc_), bytes);
      return;
    case ChecksumAlgorithm::crc32c:
      crc_ = crc32c(static_cast<std::uint32_t>(crc_), bytes);
      return;
    case ChecksumAlgorithm::crc64nvme:
      crc_ = crc64nvme(crc_, bytes);
      return;
    case ChecksumAlgorithm::sha1:
    case ChecksumAlgorithm::sha256:
    case ChecksumAlgorithm::sha512:
    case ChecksumAlgorithm::md5:
      hasher_->update(bytes);
      return;
    case ChecksumAlgorithm::xxhash64:
      XXH64_update(&xxhash_->xxh64, bytes.data(), bytes.size());
      return;
    case ChecksumAlgorithm::xxhash3:
    case ChecksumAlgorithm::xxhash128:
      XXH3_64bits_update(&xxhash_->xxh3, bytes.data(), bytes.size());
      return;
  }
}

std::string RunningChecksum::finish() {
  if (hasher_) return hasher_->finish();
  if (!xxhash_) return big_endian(crc_, checksum_bytes(algorithm_));
  if (algorithm_ == ChecksumAlgorithm::xxhash64) return big_endian(XXH64_digest(&xxhash_->xxh64), 8);
  if (algorithm_ == ChecksumAlgorithm::xxhash3) return big_endian(XXH3_64bits_digest(&xxhash_->xxh3), 8);
  const XXH128_hash_t wide = XXH3_128bits_digest(&xxhash_->xxh3);
  return big_endian(wide.high64, 8) + big_endian(wide.low64, 8);
}

}  // namespace firn::metadata
