#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "apply/agreement.h"
#include "apply/transaction.h"
#include "rows/rows.h"

namespace firn::metadata {

/// The size of a counter bump. It exceeds the number of values that the lost changes can have issued.
inline constexpr std::uint64_t kLeap = 1ULL << 32;

/// Bumps the counters and epochs of a state that has lost its latest changes, after a restore or forced recovery.
/// Drives may hold records and epochs from those changes. No value that they issued is reused, and writers with a stale
/// lease must get a new one. Bumping the same state at different times gives different numbers. Each bucket that this
/// site writes begins a term of the kind `restore` (sites.h).
Result<> leap(Transaction& state, Progress& progress, UnixMs now);

/// The payload of the log entry that makes every replica call `leap`.
struct Leap {
  UnixMs now = 0;                      ///< The writer's clock.
  std::optional<Agreement> agreement;  ///< Applied before the bump, if there are several groups.
};
std::string encode_leap(const Leap& leap);
/// Errc::corrupt.
Result<Leap> decode_leap(std::string_view payload);

}  // namespace firn::metadata
