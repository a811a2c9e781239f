#pragma once

#include <atomic>
#include <string>

namespace firn::server {

/// This node's part in the planned stops of its cluster, for heartbeats, probes and the health list.
///
/// Threads: the flags from any thread, and the reasons on io thread 0.
struct StopState {
  std::string why_waiting;

  std::atomic<bool> unsettled = true;
  /// Fails the probe of a rollout. Not every unsettled node may do that.
  std::atomic<bool> holds_rollout = true;
  /// Something has sent that probe. Otherwise a hold has no effect, and is not reported.
  std::atomic<bool> is_probed = false;
  std::string why_unsettled;
};

}  // namespace firn::server
