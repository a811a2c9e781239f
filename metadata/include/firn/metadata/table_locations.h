#pragma once

#include <string>

#include "firn/base/ids.h"

namespace firn::metadata {

/// Query: whether a live table or view owns `location`, a prefix above it, or one below it. Needs feature level 2.
/// Errc::no_such_bucket; invalid_argument for a location that is not a key prefix as in TablePointer.
struct OverlapsTableLocation {
  using Response = bool;
  BucketId bucket;
  std::string location;
};

}  // namespace firn::metadata
