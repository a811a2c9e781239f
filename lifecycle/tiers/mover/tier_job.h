#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/jobs/job.h"
#include "services.h"

namespace firn::tiers {

/// A job's work on one tier in one metadata group. Lasts while this node runs the job.
struct Lane {
  const Services& services;
  metadata::GroupId group;
  jobs::Run* run = nullptr;
  metadata::TierState tier = {};  ///< As of the start of the current pass.
  Ownership ownership = {};       ///< Likewise.
  std::uint64_t done = 0;         ///< Units of work in the current pass.

  // Kept between passes, for the job's own use.
  std::optional<metadata::TierQueuePosition> cursor = {};
  UnixMs finished_ms = 0;

  BucketId scope() const { return metadata::group_scope(group); }
  UnixMs now_ms() const { return run->context().clock.now_unix_ms(); }
  /// The tier may hold the only copy of a version under a key that the metadata does not know, or the reverse.
  bool in_doubt() const { return tier.needs_recovery() || ownership.in_doubt(); }
  bool stopping() const { return run->stopping(); }

  Task<metadata::Page<metadata::TierWork>> list(metadata::TierQueue queue, UnixMs until_ms, std::uint32_t limit,
                                                std::optional<metadata::TierQueuePosition> after = {}) const {
    return services.metadata.read(metadata::ListTierWork{scope(), tier.name, queue, until_ms, std::move(after), limit});
  }
  Task<std::uint64_t> change(metadata::ChangeTierObjects::Action action, std::vector<Uuid> objects) const {
    return services.metadata.execute(metadata::ChangeTierObjects{scope(), tier.name, action, std::move(objects)});
  }
};

struct TierJob {
  std::string name;
  jobs::Scope scope = jobs::Scope::group_leader;  ///< A job of the cluster's leader serves all groups.
  std::string unit;                               ///< The unit of Lane::done, for `firn jobs`.
  bool (*has_work)(const Lane& lane) = nullptr;
  /// One pass. The next begins at once if this one did something and there is still work.
  Task<> (*pass)(Lane& lane) = nullptr;
};

/// A job that runs a lane for each tier that has work. Lanes run side by side and back off separately, so a tier that
/// is down delays no other. The job needs no fence: apply checks each command against the rows.
jobs::Job make_job(const Services& services, TierJob job);

TierJob deletion_job();
TierJob sweep_job();
TierJob restore_job();
TierJob repack_job();
TierJob recovery_job();
TierJob owner_job();

/// Ends `firn tier recover`, once the recoveries of the groups have ended.
Task<> finish_claim(Lane& lane);

}  // namespace firn::tiers
