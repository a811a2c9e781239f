#pragma once

#include <optional>
#include <string>

#include "firn/metadata/catalog.h"

namespace firn::metadata {

/// Query: whether a live table or view owns `location`, a prefix above it, or one below it. Needs feature level 2.
/// Errc::no_such_bucket; invalid_argument for a location that is not a key prefix as in TablePointer.
struct OverlapsTableLocation {
  using Response = bool;
  BucketId bucket;
  std::string location;
};

/// Query: the live table or view whose location holds the key. Needs feature level 4.
struct GetTableAtKey {
  using Response = std::optional<Table>;
  BucketId bucket;
  std::string key;
};

}  // namespace firn::metadata
