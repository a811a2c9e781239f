#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace firn {

/// Tells background work whether it competes with requests. A node is busy if the times that its requests wait for
/// drives add up to half of the elapsed time. That share rises with their number, and when the drives slow down.
///
/// Threads: any.
class RequestLoad {
 public:
  using Clock = std::chrono::steady_clock;

  /// Counts its lifetime as a wait in `request_load()`.
  class Wait {
   public:
    Wait() = default;
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    ~Wait();

   private:
    const Clock::time_point begun_ = Clock::now();
  };

  void add_wait(Clock::duration waited) { waited_.fetch_add(waited.count(), std::memory_order_relaxed); }
  /// Every node's requests use the drives of all. The note outlasts a few heartbeats.
  void note_busy_peer(Clock::time_point now);

  bool is_node_busy(Clock::time_point now);
  bool is_cluster_busy(Clock::time_point now);

 private:
  std::atomic<Clock::rep> waited_ = 0;  // Since `judged_`.
  std::mutex mutex_;
  Clock::time_point judged_, peer_busy_until_;
  bool is_busy_ = false;
};

/// The process-wide instance.
RequestLoad& request_load();

/// The pause after a step of background work that has moved `bytes`. It keeps the work within its rate. If `load` is
/// not null and the cluster is busy, the work also takes at most about a third of the time.
RequestLoad::Clock::duration background_pause(std::uint64_t bytes, std::uint64_t bytes_per_second,
                                              RequestLoad::Clock::duration took, RequestLoad* load);

}  // namespace firn
