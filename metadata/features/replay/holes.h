#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/replay.h"
#include "rows/scoped.h"

/// The versions that an operator skipped: docs/internals/formats/site-replay.md. These functions keep Binding::holes,
/// which the caller stores.
namespace firn::metadata {

inline constexpr ScopedRows kHoleRows{Family::extents, 'Q'};  ///< object key: KeyHoles

/// Members are stored by position (wire.h): append only.
struct KeyHoles {
  std::vector<VersionId> versions;
};
std::string encode(const KeyHoles& row);
bool decode(std::string_view payload, KeyHoles& row);

Result<bool> is_hole(const Reader& state, const Binding& binding, std::string_view key, const VersionId& version);
Result<> add_hole(KeyValues& state, Binding& binding, std::string_view key, const VersionId& version);
/// Does nothing if the version is no hole.
Result<> remove_hole(KeyValues& state, Binding& binding, std::string_view key, const VersionId& version);

/// Erases the holes of at most `limit` keys of a bucket without a binding, and returns how many.
Result<std::uint32_t> drop_holes(KeyValues& state, BucketId bucket, std::uint32_t limit);

}  // namespace firn::metadata
