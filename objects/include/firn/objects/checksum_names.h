#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

namespace firn::objects {

/// S3's names of the checksum algorithms, indexed by number. The name of `none` is empty.
inline constexpr auto kChecksumNames = std::to_array<std::string_view>(
    {"", "CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256", "SHA512", "MD5", "XXHASH64", "XXHASH3", "XXHASH128"});

constexpr std::string_view name_of(metadata::ChecksumAlgorithm algorithm) {
  return kChecksumNames[static_cast<std::size_t>(algorithm)];
}

/// A body has another checksum than its client stated.
inline Error wrong_checksum(metadata::ChecksumAlgorithm stated) {
  return client_error(Errc::bad_digest,
                      "The " + std::string(name_of(stated)) + " you specified did not match the calculated checksum.");
}

}  // namespace firn::objects
