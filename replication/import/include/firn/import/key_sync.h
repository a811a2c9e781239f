#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "firn/import/source.h"
#include "firn/import/transfer.h"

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

using KeyStep = std::function<Task<>()>;

/// Repeats `step` while its error may pass, and returns the error that remains, if any. `after_change` may be empty,
/// and runs before a repeat if the source has changed. A failure of this function means that the run cannot continue.
Task<std::optional<Error>> repeat_for_key(Worker& worker, KeyStep step, KeyStep after_change);

/// Merges the source's versions of one key with the imported ones, oldest first. `history` is empty for a key that
/// only Firn lists. A version is removed as deleted only after the source has confirmed that it is gone.
///
/// It retries by itself. An error means that the run cannot continue.
Task<> sync_key(Worker& worker, Pass pass, History history);

}  // namespace firn::importing
