#pragma once

#include <string>

#include "firn/base/clock.h"

namespace firn::bucket_backup {

/// A point as the target lists it.
struct ListedPoint {
  UnixMs time_ms = 0;    ///< By the source's clock.
  UnixMs stored_ms = 0;  ///< By the target's clock.
  std::string version_id;
};

}  // namespace firn::bucket_backup
