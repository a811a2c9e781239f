#pragma once

#include "firn/metadata/entries.h"

namespace firn::metadata {

/// The revision of the entries that the command at `order` writes.
constexpr Revision revision_at(VersionOrder order) {
  // A forced recovery may use log indexes again, under a higher shard epoch. A restore adds 2^32 to the index.
  constexpr unsigned kIndexBits = 48;
  return (Revision{order.shard_epoch - 1} << kIndexBits) + order.log_index;
}

}  // namespace firn::metadata
