#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/metadata/client.h"

namespace firn::objects {

/// Every GET decodes the whole record. A 4 KiB read takes 0.26 ms of CPU with one slice, and 0.57 ms with 1,024.
inline constexpr std::size_t kComposeSlicesMax = 512;

/// A range of one version of an object.
struct ComposeSource {
  const metadata::FoundObject* found = nullptr;  ///< From `find_with_bodies` in the same bucket. Outlives the call.
  ByteRange range;
  std::string key = {};  ///< The object's key. With it, the bucket's quota counts the range only once.
};

/// The new object is the ranges in order, followed by `tail`. The sources and the new object must all be plain, or all
/// use SSE-S3 or SSE-KMS; otherwise the result is Errc::invalid_object_state.
struct ComposeRequest {
  BucketId bucket;
  std::string key;
  std::vector<ComposeSource> sources;
  std::string tail;  ///< Takes one slice, unless it is empty.
  metadata::Attributes attributes = {};
  metadata::Cause cause = {.kind = metadata::Cause::Kind::maintenance};
  metadata::ReadToken token = {};  ///< For the bucket's default encryption.
};

/// The number of slices that the range adds to a composed object, or of encrypted runs if these are more.
std::size_t count_slices(const ComposeSource& source);

}  // namespace firn::objects
