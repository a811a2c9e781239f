#pragma once

#include <optional>
#include <vector>

#include "control/status.h"

namespace firn::replication {

/// A replica that its writer cannot reach.
struct AbsentReplica {
  const metadata::BoundBucket* written = nullptr;  ///< This site's copy.
  Uuid site;
};

/// The backlog of each, from the cursor of its site's consumer. Unset if the site has no consumer yet.
Task<std::vector<std::optional<Backlog>>> read_backlogs(const Services& services,
                                                        const std::vector<AbsentReplica>& replicas);

}  // namespace firn::replication
