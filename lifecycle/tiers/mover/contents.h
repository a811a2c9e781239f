#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

/// The contents list at the end of a tier object: docs/internals/formats/tiers.md.
namespace firn::tiers {

/// A run of one version's bytes. Stored by position (wire.h): append only.
struct ContentsItem {
  Uuid content;  ///< See `metadata::content_id`.
  std::uint64_t version_offset = 0;
  std::uint64_t object_offset = 0;
  std::uint64_t length = 0;
  // The version at the time of the upload. Recovery does not use these.
  std::uint64_t size_bytes = 0;
  BucketId bucket;
  std::string key;
  metadata::VersionId version;
};

inline constexpr std::size_t kContentsItemsMax = 1000;

std::string encode_contents(const std::vector<ContentsItem>& items);
/// Errc::unsupported_version; corrupt, also for an item outside of the payload.
Result<std::vector<ContentsItem>> decode_contents(std::string_view bytes, std::uint64_t payload_bytes);

}  // namespace firn::tiers
