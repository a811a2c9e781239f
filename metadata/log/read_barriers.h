#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "log/replicated_log.h"

namespace firn::metadata {

/// Readers that wait until the local state includes all writes acknowledged before they arrived. They share read index
/// requests to the leader. Only a request that was sent after a reader arrived releases it.
///
/// Each request costs a round of heartbeats. So one may be in flight for each `kSpacing` that the last response took:
/// one on a short link, and several on a long one. Readers beyond that share the next. No result depends on a time.
///
/// Threads: any. Barriers are called without the lock, on the thread that brought them about.
class ReadBarriers {
 public:
  using Clock = std::chrono::steady_clock;
  using Barrier = ReplicatedLog::Barrier;
  /// Sends a read index request, which the leader may drop.
  using Ask = std::function<void(std::uint64_t request)>;

  static constexpr std::chrono::milliseconds kSpacing{1};
  static constexpr std::size_t kInFlightMax = 32;

  ReadBarriers(Ask ask, std::chrono::milliseconds patience, std::chrono::milliseconds ask_again)
      : ask_(std::move(ask)), patience_(patience), ask_again_(ask_again) {}

  void add(Barrier reached, Clock::time_point now = Clock::now());
  /// The leader's response: all writes acknowledged before the request are at or below `index`.
  void answered(std::uint64_t request, std::uint64_t index, Clock::time_point now = Clock::now());
  void applied(std::uint64_t index);
  /// Retries when the oldest request is overdue, and fails readers that have timed out.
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
  struct Sent {
    std::uint64_t request = 0;
    Clock::time_point at;
  };
  void ask(Clock::time_point now);
  void ask_if_allowed(Clock::time_point now);

  const Ask ask_;
  const std::chrono::milliseconds patience_, ask_again_;
  std::mutex mutex_;
  std::vector<Waiting> next_;                       ///< Arrived after the last request.
  std::vector<Waiting> asked_;                      ///< Readers that await a response.
  std::multimap<std::uint64_t, Waiting> answered_;  ///< Wait for apply, by index.
  std::uint64_t request_ = 0;
  std::deque<Sent> in_flight_;  ///< Oldest first.
  std::size_t in_flight_allowed_ = 1;
  Clock::time_point retried_at_;
  std::uint64_t applied_ = 0;
  Result<> closed_;
};

/// The error of a read or write that timed out waiting for a leader.
Error no_leader_error();

}  // namespace firn::metadata
