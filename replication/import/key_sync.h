#pragma once

#include <cstdint>

#include "source.h"
#include "transfer.h"

namespace firn::importing {

enum class Pass : std::uint8_t {
  copy,     ///< Makes Firn's versions equal to the source's, and reports those for which that fails.
  compare,  ///< Changes nothing, and reports each difference.
  /// Compares the current versions with a listing that the other passes do not use, and so finds the keys that theirs
  /// has skipped. The worker's source must not list versions.
  cross_check,
  /// As `cross_check`, but it only sets BucketReport::needs_cross_check, so that it can run beside `compare`.
  precheck,
};

inline bool uses_other_listing(Pass pass) { return pass == Pass::cross_check || pass == Pass::precheck; }

/// Merges the source's versions of one key with the imported ones, oldest first. `history` is empty for a key that
/// only Firn lists. A version is removed as deleted only after the source has confirmed that it is gone.
///
/// It retries by itself. An error means that the run cannot continue.
Task<> sync_key(Worker& worker, Pass pass, History history);

}  // namespace firn::importing
