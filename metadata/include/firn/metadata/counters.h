#pragma once

#include <cstdint>

#include "firn/metadata/entries.h"

namespace firn::metadata {

struct Counters {
  std::uint64_t next_freed = 0;  ///< Extents that are referenced now will be freed under this sequence or a higher one.
  std::uint64_t next_lease = 0;  ///< All existing extents have a lower lease.
};

/// Query: the counters of one metadata group.
struct GetCounters {
  using Response = Counters;
  BucketId scope;  ///< A `group_scope`.
};

}  // namespace firn::metadata
