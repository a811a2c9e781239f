#pragma once

#include <string>

namespace firn::tiers {

/// Reports the tier's errors as 0 before this node first uses it. Prometheus sees no increase in a counter that first
/// appears with the value 1, so an alert would miss that error.
void register_error_counters(const std::string& tier);

}  // namespace firn::tiers
