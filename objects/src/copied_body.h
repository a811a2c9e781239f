#pragma once

#include "firn/objects/store.h"
#include "src/body_writer.h"

namespace firn::objects {

/// A copied part with more slices than this is rewritten, since repeated range copies could double the count each time.
/// Typical copied parts have 128 MiB in 8 MiB slices. With 10,000 parts, an object's record has at most 10 MB.
inline constexpr std::size_t kPartSlicesMax = 32;
/// The same for encrypted runs, whose keys make them larger: 10,000 such parts stay within the runs that a version may
/// have.
inline constexpr std::size_t kPartRunsMax = 2;
/// The limit of slices for a whole object. One of 5 GiB that was uploaded, not copied together, has a tenth of it; the
/// command that names them stays far below its limit.
inline constexpr std::size_t kCopySlicesMax = 10'000;

/// The range of a source object to copy. Both references must outlive it.
struct SourceRange {
  const CopySource& source;
  const metadata::Object& found;
  ByteRange range;
};

/// Copies a range by rewriting its data. Needed across metadata groups, which cannot share extents; for a source in a
/// tier or with another kind of encryption; for a copy with too many slices; and for a small part that would pin large
/// extents. Also computes the checksum `kept`. Errc::source_changed if the source has changed since its lookup.
/// Memory: one reader and one writer.
Task<StoredBody> write_anew(Store& store, const BodyPlace& place, SourceRange from, ChecksumAlgorithm kept);

/// Whether a copy in one may refer to extents of the other.
inline bool may_refer(BucketId to, BucketId from) { return metadata::group_of(to) == metadata::group_of(from); }

}  // namespace firn::objects
