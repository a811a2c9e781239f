#pragma once

#include <atomic>
#include <functional>

#include "firn/base/gate.h"
#include "firn/base/runtime.h"

namespace firn::server {

/// How far the node's shutdown has come, and the background coroutines that it must wait for.
///
/// Threads: `spawn` and `gate` on io thread 0; the rest from any thread.
class RunState {
 public:
  /// `stop_requested` may be empty.
  RunState(Runtime& runtime, std::function<bool()> stop_requested);

  /// A planned stop of a cluster's node has begun. Clients are still served.
  bool departing() const { return departing_.load(); }
  void begin_departure() { departing_ = true; }
  /// Long-running work must end.
  bool closing() const { return closing_.load() || (stop_requested_ && stop_requested_()); }
  void begin_close() { closing_ = true; }

  /// Runs `work` in the background, inside the gate. Returns false, and runs nothing, once the gate is closed.
  bool spawn(boost::asio::awaitable<void> work);
  Gate& gate() { return gate_; }

 private:
  Runtime& runtime_;
  const std::function<bool()> stop_requested_;
  std::atomic<bool> departing_{false};
  std::atomic<bool> closing_{false};
  Gate gate_;
};

}  // namespace firn::server
