#pragma once

#include <vector>

#include "apply/context.h"

namespace firn::metadata {

/// A reference to extents and inline bodies: an object version or a part, identified by the order of the command that
/// created it.
struct Holder {
  keys::HolderKind kind;
  VersionOrder order;
};

/// Checks a body of `size_bytes` against leases, epochs and references, stores it if inline, and registers its new
/// extents. The caller must `hold` the returned slices. Errc::stale_lease, stale_epoch, source_changed,
/// invalid_argument.
Result<std::vector<Slice>> take_body(Context& context, BodyRef&& body, std::uint64_t size_bytes);

/// Adds the reference `holder` to every extent of `slices`. Call before any release, so that no extent is briefly
/// unreferenced.
Result<> hold(Context& context, const Holder& holder, const std::vector<Slice>& slices);

/// Drops the reference `holder` from every extent of `slices`. An unreferenced extent enters the free queue, and an
/// unreferenced inline body is deleted.
Result<> release(Context& context, const Holder& holder, const std::vector<Slice>& slices);

/// The same for the parts of one upload, in order. A shared extent's other references are looked up only once.
struct HeldSlices {
  Holder holder;
  std::vector<Slice> slices;
};
Result<> release_parts(Context& context, const std::vector<HeldSlices>& parts);

/// Marks shards of an extent as missing. Ignores unreferenced extents.
Result<> add_missing(Context& context, const ExtentId& extent, std::uint32_t shards);
/// Clears missing marks, and deletes the row when none is left. Errc::stale_epoch if the set's epoch differs.
Result<> take_missing(Context& context, const GoodShards& good);

/// Any one reference row of the extent. Nothing if it is unreferenced.
Result<std::optional<HolderRow>> find_held(const Reader& state, const ExtentId& extent);

}  // namespace firn::metadata
