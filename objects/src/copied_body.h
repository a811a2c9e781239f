#pragma once

#include "firn/objects/store.h"
#include "src/body_writer.h"

namespace firn::objects {

/// A part made of more slices of its source than this is written anew: copies of ranges of copies would double them
/// each time. Parts that clients copy are of some 128 MiB, made of 8 MiB. With 10,000 of them an object's record has
/// 10 MB at most.
inline constexpr std::size_t kPartSlicesMax = 32;
/// The same for encrypted runs, whose keys make them larger: 10,000 such parts stay within the runs that a version may
/// have.
inline constexpr std::size_t kPartRunsMax = 2;
/// The limit of slices for a whole object. One of 5 GiB that was uploaded, not copied together, has a tenth of it; the
/// command that names them stays far below its limit.
inline constexpr std::size_t kCopySlicesMax = 10'000;

/// What is copied of an object that was found. Both must outlive it.
struct SourceRange {
  const CopySource& source;
  const metadata::Object& found;
  ByteRange range;
};

/// Reads a range of a source and writes it anew: for a copy whose bucket is of another metadata group, which can't
/// refer to these extents, for a source in a tier or with another kind of encryption, for one that would be of too many
/// slices, and for a small part that would keep large extents. `kept` is computed on the way. Errc::source_changed when
/// the source is no longer what was found. Memory: what a read and a write take.
Task<StoredBody> write_anew(Store& store, const BodyPlace& place, SourceRange from, ChecksumAlgorithm kept);

/// Whether a copy in one may refer to extents of the other.
inline bool may_refer(BucketId to, BucketId from) { return metadata::group_of(to) == metadata::group_of(from); }

}  // namespace firn::objects
