#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "firn/metadata/entries.h"
#include "firn/push/upload.h"

namespace firn::push {

/// Kept between the rounds of a stream. Losing it costs only repeated requests.
struct RoundMemory {
  using Time = std::chrono::steady_clock::time_point;

  bool interrupted = false;  ///< The last round failed.
  /// The changes beyond the cursor that are delivered, while the consumer has this revision.
  std::set<std::uint64_t> delivered;
  metadata::Revision consumer_revision = metadata::kAbsent;
  /// The destination passed its check at this time, under this configuration.
  Time checked;
  metadata::Revision checked_revision = metadata::kAbsent;
  Time retry_due;  ///< For the recorded failures.
  unsigned retries = 0;
};

/// Retries the failures of a stream, and delivers one page of its scan or of the change log. Stores any error with the
/// cursor. Returns whether more can be done at once.
/// Errc::revision_mismatch: the consumer or the configuration was changed meanwhile.
Task<bool> run_round(const Link& link, const std::string& target, RoundMemory& memory);

}  // namespace firn::push
