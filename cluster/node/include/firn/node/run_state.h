#pragma once

#include <atomic>
#include <csignal>
#include <functional>

#include "firn/base/gate.h"
#include "firn/base/ids.h"
#include "firn/base/runtime.h"
#include "firn/cluster/membership/node_state.h"

namespace firn::server {

/// Makes firnd stop and execute itself again.
inline constexpr int kRestartSignal = SIGUSR1;

/// How far the node's shutdown has come, and the background coroutines that it must wait for.
///
/// Threads: `spawn` and `gate` on io thread 0; the rest from any thread.
class RunState {
 public:
  /// `stop_requested` may be empty.
  RunState(Runtime& runtime, std::function<bool()> stop_requested);

  /// A planned stop of a cluster's node has begun. Clients are still served.
  bool departing() const { return stop_phase() != StopPhase::none; }
  StopPhase stop_phase() const { return stop_phase_.load(); }
  /// Returns the previous phase. A stop cannot be cancelled, but a node may give its turn back until it is leaving.
  StopPhase enter(StopPhase phase);
  /// Long-running work must end.
  bool closing() const { return closing_.load() || (stop_requested_ && stop_requested_()); }
  void begin_close() { closing_ = true; }

  /// The process is about to start again, for `firn recover`. It waits for no turn.
  bool restarting() const { return restarting_.load(); }
  void restart();

  /// A recovery is not finished. Orphans may be the data of objects that it lost, so the sweep keeps them.
  bool keeps_orphans() const { return keeps_orphans_.load(); }
  void set_keeps_orphans(bool keeps) { keeps_orphans_ = keeps; }
  /// The lease that this node reports to the orphan sweep. The sweep deletes nothing while a node reports none.
  LeaseId reported_lease(LeaseId first_open) const { return keeps_orphans() ? LeaseId{} : first_open; }
  /// A restore can still be undone. The replaced metadata refers to the extents that are freed meanwhile.
  void set_keeps_freed(bool keeps) { keeps_freed_ = keeps; }
  /// The readers that this node reports to the reclaimer. Nothing is reclaimed while a node reports 0.
  std::uint64_t reported_reads(std::uint64_t reads_since) const { return keeps_freed_ ? 0 : reads_since; }

  /// A data drive of the cluster is nearly full, as last measured.
  bool lacks_space() const { return lacks_space_.load(); }
  void set_lacks_space(bool lacks) { lacks_space_ = lacks; }

  /// Runs `work` in the background, inside the gate. Returns false, and runs nothing, once the gate is closed.
  bool spawn(boost::asio::awaitable<void> work);
  Gate& gate() { return gate_; }

 private:
  Runtime& runtime_;
  const std::function<bool()> stop_requested_;
  std::atomic<StopPhase> stop_phase_{StopPhase::none};
  std::atomic<bool> closing_{false};
  std::atomic<bool> restarting_{false};
  std::atomic<bool> keeps_orphans_{false}, keeps_freed_{false}, lacks_space_{false};
  Gate gate_;
};

}  // namespace firn::server
