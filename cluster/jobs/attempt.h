#pragma once

#include <cstdint>
#include <string>

#include "firn/jobs/job.h"

namespace firn::jobs {

/// The right to run a leader's job. Raising the attempt rewrites its entry, which invalidates all older fences.
struct Attempt {
  std::uint64_t number = 0;  ///< 0: none is held, and the fence is never valid.
  metadata::EntryFence fence;
};

/// The state before a takeover. Its fence names the job's entry.
Attempt no_attempt(const std::string& job, metadata::GroupId group);

/// Raises the stored attempt number by one. Returns `from` unchanged, and proposes nothing, below feature level 2.
/// Errc::revision_mismatch if another node raised it at the same time; cancelled if `run` is stopping.
Task<Attempt> raise_attempt(const Run& run, Attempt from);

}  // namespace firn::jobs
