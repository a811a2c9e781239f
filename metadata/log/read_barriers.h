#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "log/replicated_log.h"

namespace firn::metadata {

/// Readers that wait until the local state includes all writes acknowledged before they arrived. They share read index
/// requests to the leader: readers that arrive while one is in flight share the next.
///
/// Threads: any. Barriers are called without the lock, on the thread that brought them about.
class ReadBarriers {
 public:
  using Clock = std::chrono::steady_clock;
  using Barrier = ReplicatedLog::Barrier;
  /// Sends a read index request, which the leader may drop.
  using Ask = std::function<void(std::uint64_t request)>;

  ReadBarriers(Ask ask, std::chrono::milliseconds patience, std::chrono::milliseconds ask_again)
      : ask_(std::move(ask)), patience_(patience), ask_again_(ask_again) {}

  void add(Barrier reached);
  /// The leader's response: all writes acknowledged before the request are at or below `index`.
  void answered(std::uint64_t request, std::uint64_t index);
  void applied(std::uint64_t index);
  /// Retries an unanswered request, and fails readers that have timed out.
  void tick(Clock::time_point now);
  /// Resends the pending request to the new leader immediately.
  void leader_changed();
  /// Fails all current and future readers.
  void close(const Error& why);

 private:
  struct Waiting {
    Barrier reached;
    Clock::time_point until;
    std::uint64_t request = 0;  ///< The first request sent after it arrived. Later requests also satisfy it.
  };
  void ask(Clock::time_point now);

  const Ask ask_;
  const std::chrono::milliseconds patience_, ask_again_;
  std::mutex mutex_;
  std::vector<Waiting> next_;                       ///< Arrived after the request in flight.
  std::vector<Waiting> asked_;                      ///< Readers that await its response.
  std::multimap<std::uint64_t, Waiting> answered_;  ///< Wait for apply, by index.
  std::uint64_t request_ = 0;
  Clock::time_point asked_at_;
  std::uint64_t applied_ = 0;
  Result<> closed_;
};

/// The error of a read or write that timed out waiting for a leader.
Error no_leader_error();

}  // namespace firn::metadata
