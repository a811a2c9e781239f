#pragma once

#include <fmt/format.h>

#include <string>
#include <vector>

#include "firn/base/digest.h"
#include "firn/metadata/checksum.h"
#include "firn/metadata/model.h"

// The digests with which a transfer checks the bytes that it receives.
namespace firn::importing {

/// The digests of all bytes of a version.
struct Digests {
  Digests(bool with_md5, metadata::ChecksumAlgorithm algorithm)
      : md5(with_md5 ? metadata::ChecksumAlgorithm::md5 : metadata::ChecksumAlgorithm::none),
        checksum(algorithm),
        needs_bytes(with_md5 || algorithm != metadata::ChecksumAlgorithm::none) {}

  void update(ByteView bytes) {
    md5.update(bytes);
    checksum.update(bytes);
    crc.update(bytes);
  }

  metadata::RunningChecksum md5, checksum;
  metadata::RunningChecksum crc{metadata::ChecksumAlgorithm::crc64nvme};
  bool needs_bytes;
};

inline std::string etag_of_parts(const std::vector<metadata::Part>& parts) {
  Hasher hasher(HashAlgorithm::md5);
  for (const metadata::Part& part : parts) {
    std::string raw;
    if (from_hex(part.etag, raw)) hasher.update(as_bytes(raw));
  }
  return fmt::format("{}-{}", to_hex(hasher.finish()), parts.size());
}

inline std::string checksum_of_parts(const std::vector<metadata::Part>& parts, metadata::ChecksumAlgorithm algorithm) {
  metadata::RunningChecksum checksum(algorithm);
  for (const metadata::Part& part : parts) checksum.update(as_bytes(part.checksum.value));
  return checksum.finish();
}

}  // namespace firn::importing
