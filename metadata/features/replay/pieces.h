#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "apply/context.h"
#include "firn/metadata/replay.h"
#include "rows/scoped.h"

/// The staged pieces of large versions: docs/internals/formats/site-replay.md.
namespace firn::metadata {

inline constexpr ScopedRows kPieceRows{Family::extents, 'S'};  ///< transfer, number: Piece

/// Members are stored by position (wire.h): append only.
struct Piece {
  Uuid transfer;
  std::uint32_t number = 0;
  VersionOrder reference;  ///< Names its references, which are of kind `change`.
  std::vector<Slice> slices;
  /// After a restore of the metadata, the extents of an earlier epoch's pieces may be gone.
  std::uint32_t shard_epoch = 0;
};
std::string encode(const Piece& row);
bool decode(std::string_view payload, Piece& row);

/// The slices of all pieces, in order. Errc::invalid_part unless they make a body of this size.
Result<std::vector<Slice>> join_pieces(const Context& context, BucketId bucket, const Uuid& transfer,
                                       std::uint64_t size_bytes);

/// Call it once the new version refers to the slices.
Result<> end_transfer(Context& context, BucketId bucket, const Uuid& transfer);

/// Drops at most `limit` pieces of the transfers that are not in `keep`, and returns how many.
Result<std::uint32_t> drop_pieces(Context& context, BucketId bucket, const std::vector<Uuid>& keep,
                                  std::uint32_t limit);

}  // namespace firn::metadata
