#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "apply/context.h"
#include "firn/metadata/packs.h"
#include "query/check.h"

/// The rows of packs: docs/internals/formats/packs.md.
namespace firn::metadata {

inline constexpr Family kPackFamily = Family::extents;
/// A row with this key exists while copies are tracked.
inline constexpr std::string_view kTrackingKey = "J";
inline constexpr std::string_view kTrackedPrefix = "I";

/// Exists as long as the pack has a reference.
struct PackRow {
  std::uint64_t payload_bytes = 0;
  std::uint64_t live_bytes = 0;  ///< The total length of the versions' slices in it. Copies count again.
  UnixMs released_ms = 0;        ///< When it first lost a version; 0: never.
};
std::string pack_key(const ExtentId& extent);
std::string encode(const PackRow& row);
bool decode(std::string_view payload, PackRow& row);
std::string encode(const PackVersion& row);
bool decode(std::string_view payload, PackVersion& row);

/// Whether the slice is in an extent that was written before the last restore or forced membership.
bool predates_recovery(const Progress& progress, const Slice& slice);

/// Updates the packs among the slices that a version gains or loses.
Result<> count_packed_bytes(Context& context, const std::vector<Slice>& slices, bool gained);
/// Call it when the slice's extent loses its last reference.
void forget_pack(Context& context, const Slice& slice);
/// Call it for each new version. See TrackCopies.
Result<> track_copy(Context& context, BucketId bucket, std::string_view key, const Object& version);

Result<> check_pack_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
