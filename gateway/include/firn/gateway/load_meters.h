#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

namespace firn::gateway {

/// The rate limiters of the users, groups and buckets that have a limit and recent requests on this node.
///
/// A limit holds for the whole cluster. Each node applies the full rate, but on a clock that runs at the node's share
/// of real time. A new share therefore also applies to the requests that are already waiting.
///
/// Threads: any. Memory: 200 bytes for each meter. A meter is dropped after kIdleMax without a request.
class LoadMeters {
 public:
  using Time = std::chrono::steady_clock::time_point;
  using Seconds = std::chrono::duration<double>;
  /// An idle meter saves up this much of its rate.
  static constexpr std::chrono::seconds kBurst{1};
  static constexpr std::chrono::seconds kIdleMax{30};

  struct Meter;
  /// Shared with the requests that use it, which keep it from being dropped.
  using MeterPtr = std::shared_ptr<Meter>;
  struct Claim {
    MeterPtr meter;
    std::uint64_t amount = 0;  ///< Requests or bytes.
    Time due = {};             ///< Set by `reserve`, on the meter's clock.
  };
  /// By the name of the meter: how much of its limit a node wants, where 1 is the whole rate.
  using Demands = std::map<std::string, double, std::less<>>;

  /// `name` identifies the meter on all nodes. `per_second` must not be 0, and replaces the meter's rate.
  MeterPtr find(const std::string& name, std::uint64_t per_second, Time now);
  /// Queues all claims, or none if the claims ahead of one of them take longer than `wait_max`.
  bool reserve(std::span<Claim> claims, Seconds wait_max, Time now);
  /// The time until all reserved claims are due, at the current shares. Zero once they are.
  Seconds remaining(std::span<const Claim> claims, Time now);

  Demands demands(Time now);
  /// Gives this node the part of each limit that it has of the demand. `peers` are the other nodes that responded.
  void divide(const std::vector<Demands>& peers, Time now);

 private:
  void drop_idle(Time now);

  std::mutex mutex_;  // Guards all members, and the meters.
  std::map<std::string, MeterPtr> meters_;
  std::size_t nodes_ = 1;
  Time next_drop_;
};

/// The process's instance.
LoadMeters& load_meters();

}  // namespace firn::gateway
