#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "apply/context.h"
#include "query/check.h"
#include "rows/scoped.h"

/// The rows that let a quota count shared bytes once: docs/internals/formats/shared-bytes.md.
///
/// Invariant: each recorded reference is a slice of a version of the bucket. A slice need not be recorded, and then
/// counts in full. The count is therefore never too low.
namespace firn::metadata {

/// Extent or tier object: SharedRanges.
inline constexpr ScopedRows kSharedRangeRows{Family::extents, 'B'};
/// No suffix: the sum of `repeated_bytes` over the bucket's kSharedRangeRows. Absent if it has none.
inline constexpr ScopedRows kSharedTotalRows{Family::buckets, 'B'};

/// A slice of a version, without its extent.
struct SharedRange {
  std::uint64_t offset = 0, length = 0;
  std::uint64_t size_bytes = 0;  ///< Its part of the version's size. Below `length` if the version is encrypted.
  std::uint64_t references = 1;

  bool is_same_slice(const SharedRange& other) const {
    return offset == other.offset && length == other.length && size_bytes == other.size_bytes;
  }
};

struct SharedRanges {
  std::vector<SharedRange> ranges;  ///< By offset. A range precedes those that it contains.

  /// The sizes of the references that lie within another one.
  std::uint64_t repeated_bytes() const;
  /// Takes away one reference to the slice, if it has any.
  void remove(const SharedRange& slice);
};
std::string encode(const SharedRanges& row);
bool decode(std::string_view payload, SharedRanges& row);

/// A version's slices by the suffix of their row. For a tiered version, those in the tier.
using SlicesByRow = std::map<std::string, std::vector<SharedRange>>;
SlicesByRow slices_by_row(const Object& version);

Result<std::uint64_t> load_shared_bytes(const Reader& state, BucketId bucket);

/// Records the bytes that the new `version` shares with `sources`. All must be versions of the bucket.
/// Does nothing below kLevelOfSharedBytes.
Result<> record_shared_bytes(Context& context, BucketId bucket, const Object& version, std::span<const Object> sources);
/// Call it when a version loses slices. `after` is null if the version is removed.
Result<> forget_shared_bytes(Context& context, BucketId bucket, const Object& before, const Object* after);

/// Erases the bucket's rows, so that all its versions count in full.
Result<> erase_shared_rows(KeyValues& state, BucketId bucket);
Result<> check_shared_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
