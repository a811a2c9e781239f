#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "firn/jobs/job.h"
#include "services.h"

namespace firn::tiers {

/// A tier's rows in all metadata groups, added up.
struct TierSummary {
  TierUsage usage;
  std::uint64_t pending_restores = 0;
  RecoveryStatus recovery;
  bool is_restored = false;    ///< A group needs a recovery because of its shard epoch.
  bool is_recovering = false;  ///< Such a recovery is running.
};

/// By name, without retired tiers.
Task<std::map<std::string, TierSummary>> summarize_tiers(metadata::Client& client);

/// Updates the gauges of the tiers, and warns of those that need recovery.
jobs::Job usage_job(const Services& services);

}  // namespace firn::tiers
