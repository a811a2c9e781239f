#pragma once

#include <cstdint>
#include <optional>

#include "firn/metadata/client.h"

namespace firn::metadata {

/// Tells which buckets were created before the last restore or forced membership. Their versions may refer to bytes
/// that are gone.
class RecoveredBuckets {
 public:
  /// The first call costs a command. A recovery restarts the process, so the result stays valid. Needs feature level 2.
  Task<bool> contains(Client& client, BucketId bucket);

 private:
  std::optional<std::uint64_t> recoveries_;
};

}  // namespace firn::metadata
