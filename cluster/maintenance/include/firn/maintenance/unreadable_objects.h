#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/versions.h"

namespace firn::server {

/// How many damaged extents a job reports individually: enough to see a pattern. All affected objects are named.
inline constexpr std::size_t kDetailsMax = 1'000;

/// The most unreadable extents that are kept for finding their objects: 16 MB.
inline constexpr std::size_t kUnreadableExtentsMax = 1'000'000;

struct UnreadableUpload {
  std::string bucket, key;
  Uuid id;
};

struct UnreadableObjects {
  std::uint64_t count = 0;
  std::vector<std::string> names;  ///< "bucket/key" of the first of them. A noncurrent version has its id appended.
  std::vector<UnreadableUpload> uploads;  ///< Open uploads with such a part, up to `kDetailsMax`.
};

using VersionVisitor = std::function<Task<>(BucketId, const metadata::KeyedVersion&)>;

/// The object versions with data in any of these extents. An extent's references carry no object names, so this reads
/// every version's record, unless no extents are given. `visit`, if set, is called for each result.
///
/// Threads: any io thread. Memory: 8 MiB of names. Errc::cancelled when `closing` begins to hold.
Task<UnreadableObjects> find_unreadable_objects(metadata::Client& metadata, std::vector<ExtentId> extents,
                                                std::function<bool()> closing, VersionVisitor visit = {});

}  // namespace firn::server
