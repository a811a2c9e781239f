#include "firn/jobs/status.h"

#include <array>

namespace firn::jobs {

std::string_view to_string(Scope scope) {
  constexpr auto kNames = std::to_array<std::string_view>({"node", "cluster_leader", "group_leader"});
  return kNames.at(static_cast<std::size_t>(scope));
}

std::string_view to_string(State state) {
  constexpr auto kNames = std::to_array<std::string_view>({"standby", "waiting", "running", "backoff", "stopped"});
  return kNames.at(static_cast<std::size_t>(state));
}

std::string_view to_string(StepResult result) {
  constexpr auto kNames = std::to_array<std::string_view>({"idle", "worked", "failed", "cancelled"});
  return kNames.at(static_cast<std::size_t>(result));
}

}  // namespace firn::jobs
