#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/versions.h"

/// Packs are extents that hold the bytes of many small versions: docs/internals/formats/packs.md.
///
/// Commands need feature level 2. Their members are stored by position (wire.h): append only.
namespace firn::metadata {

inline constexpr std::uint64_t kPackBytesMax = 4 << 20;
/// A smaller pack would take more than 1.7 times its payload at 4+2.
inline constexpr std::uint64_t kPackPayloadBytesMin = 256 << 10;
inline constexpr std::size_t kPackSlicesMax = 1000;
/// The sizes of the bodies that are packed.
inline constexpr std::uint64_t kPackedBytesMin = 1 << 10, kPackedBytesMax = 128 << 10;

/// A pack is padded to this many bytes less than a multiple of 4 KiB. Few other extents have such a length, so they
/// cost no lookup.
inline constexpr std::uint64_t kPackLengthGap = 13;
constexpr bool has_pack_length(std::uint64_t extent_bytes) {
  return extent_bytes <= kPackBytesMax && (extent_bytes + kPackLengthGap) % 4096 == 0;
}

/// Identifies a version, and distinguishes it from a replacement.
struct PackVersion {
  BucketId bucket;
  std::string key;
  VersionId version;
  VersionOrder order;
  friend bool operator==(const PackVersion&, const PackVersion&) = default;
};

struct SliceMove {
  std::uint32_t index = 0;  ///< In Object::slices.
  Slice from;
  std::uint64_t offset = 0;  ///< In the pack.
};
struct PackMove {
  PackVersion version;
  std::vector<SliceMove> slices;
};

/// Command: points slices at a new pack, and returns how many versions changed. It changes nothing else in a record,
/// and logs no change. A version that is gone, or no longer has these slices, is skipped.
/// Errc::precondition_failed if all are skipped; stale_lease, stale_epoch, invalid_argument.
struct CommitPack {
  using Response = std::uint64_t;
  BucketId scope;
  BodyRef pack;  ///< One new extent.
  std::uint64_t payload_bytes = 0;
  std::vector<PackMove> moves;
  bool sources_lost = false;  ///< The old bytes are gone, so they are not held for the change log's consumers.
};

/// Command: while tracking is on, versions that are created from extents older than the last recovery are listed for
/// ListTrackedSlices. Turning it off erases the list in batches. Returns false if the command must be repeated.
struct TrackCopies {
  using Response = bool;
  BucketId scope;
  bool on = false;
};

/// A slice that may move to a pack.
struct PackSlice {
  PackVersion version;
  std::uint32_t index = 0;
  Slice slice;
  Uuid content;                   ///< Identifies the bytes. Copies, renames and moves keep it.
  SharedBytes inline_bytes = {};  ///< Set for an inline slice.
  bool must_move = false;         ///< Its pack is due to be removed.
};

struct PackSlicePage {
  std::vector<PackSlice> slices;  ///< The slices of one version are adjacent.
  std::optional<ScanPoint> next;  ///< Unset at the end of the bucket.
  bool deferred = false;          ///< A later scan will find more, even if the bucket does not change.
  std::uint64_t next_freed = 0;   ///< As in FoundObject.
};

/// Query: the slices to pack or repack, among the next thousand versions. Errc::no_such_bucket.
struct FindPackable {
  using Response = PackSlicePage;
  BucketId bucket;
  std::optional<ScanPoint> after;
  UnixMs modified_before_ms = 0;
  UnixMs released_before_ms = 0;  ///< A pack that lost a version before this is due, however full it is.
};

/// Query: the slices that may have been packed in the time that a recovery lost, among the next thousand versions.
/// Errc::no_such_bucket.
struct FindRecoveredSlices {
  using Response = PackSlicePage;
  BucketId bucket;
  std::optional<ScanPoint> after;
};

struct TrackedSlices {
  bool tracking = false;
  std::vector<PackSlice> slices;
  std::string next;
  bool truncated = false;
};

/// Query: the same for the tracked versions that still exist, oldest first.
struct ListTrackedSlices {
  using Response = TrackedSlices;
  BucketId scope;
  std::string after;  ///< Empty, or an earlier `next`.
};

struct PackBucket {
  BucketId id;
  std::string usage;  ///< Opaque. Differs whenever the bucket's usage does.
};

/// Query: the buckets of a metadata group in the order of their ids, hidden ones included.
struct ListPackBuckets {
  using Response = Page<PackBucket>;
  BucketId scope;
  BucketId after;
};

/// Query: whether anything refers to the extent.
struct IsExtentReferenced {
  using Response = bool;
  BucketId scope;
  ExtentId extent;
};

}  // namespace firn::metadata
