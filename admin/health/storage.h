#pragma once

#include "firn/admin/status_metrics.h"
#include "health/checks.h"

namespace firn::server::health {

bool has_leader(const Node& node);

/// The problems that follow from the cluster map and the object counts. Waits for nothing.
void check_redundancy(const Context& context, const Result<StatusMetrics::Counts>& counts, Findings& findings);

}  // namespace firn::server::health
