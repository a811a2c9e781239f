#pragma once

#include <map>

#include "apply/log_entry.h"
#include "rows/key_values.h"

namespace firn::metadata {

/// Which proposals can't be applied any more: docs/internals/decisions/0006-proposals-are-settled-by-fences.md.
///
/// Threads: one. Memory: one row for each member there ever was.
class Fences {
 public:
  static Result<Fences> load(const Reader& state);

  bool refuses(const Origin& origin) const;
  /// Rejects, from now on, the proposals that the origin's member made before `origin`.
  void raise(const Origin& origin, KeyValues& changes);

 private:
  struct Fence {
    std::uint64_t start = 0;
    std::uint64_t below = 0;  ///< A sequence number within `start`. All proposals of earlier starts are rejected.
  };
  std::map<std::uint64_t, Fence> by_member_;
};

}  // namespace firn::metadata
