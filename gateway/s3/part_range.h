#pragma once

#include <optional>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::gateway {

/// The part that ?partNumber=N selects in a GET or HEAD.
struct PartRange {
  std::optional<std::uint32_t> number;       ///< Missing when the request names no part.
  std::optional<ByteRange> range;            ///< Its byte range in the object.
  const metadata::PartInfo* info = nullptr;  ///< Null for an object that was not made of parts.
};

/// Errc::invalid_argument for a malformed part number, or one with Range; invalid_part_number if there is no such part.
/// A single-part object has only part 1.
Result<PartRange> asked_part(const Request& request, const metadata::Object& object);

}  // namespace firn::gateway
