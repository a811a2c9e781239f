#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/metadata/entries.h"

/// Bytes that several versions of one bucket share, and that its quota counts once:
/// docs/internals/formats/shared-bytes.md.
namespace firn::metadata {

/// From this level on, RenameObject and ComposeObject record the bytes that they share.
inline constexpr std::uint32_t kLevelOfSharedBytes = 5;

/// Command: PutObject for an object that refers to bytes of other objects in its bucket. Stored by position (wire.h).
struct ComposeObject {
  using Response = Committed;
  BucketId bucket;
  PutObject put;
  std::vector<std::string> source_keys;  ///< Bytes that none of these objects has count as new.
};

struct CountedUsage {
  BucketUsage usage;
  std::uint64_t shared_bytes = 0;  ///< The part of the versions' sizes that repeats bytes of other versions.

  /// The size of all versions, as a quota counts it.
  std::uint64_t counted_bytes() const {
    const std::uint64_t all = usage.bytes + usage.noncurrent_bytes;
    return all - std::min(all, shared_bytes);
  }
};

/// Query: a bucket's usage and its shared bytes, from one snapshot. Errc::no_such_bucket.
struct GetCountedUsage {
  using Response = CountedUsage;
  BucketId bucket;
};

struct BucketWithSetting {
  Bucket bucket;
  std::string setting;  ///< The value of the entry.
  CountedUsage counted;
};

/// Query: the buckets of one metadata group that have an entry of kSettingKind with this key, by name.
struct ListBucketsWithSetting {
  using Response = Page<BucketWithSetting>;
  BucketId scope;
  std::string key;
  std::string after;  ///< A bucket's name.
};

}  // namespace firn::metadata
