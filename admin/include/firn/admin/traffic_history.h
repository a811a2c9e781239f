#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "firn/base/clock.h"
#include "firn/gateway/s3_traffic.h"

namespace firn::server {

/// This node's S3 traffic in the last hour, for the console's charts.
///
/// Threads: one at a time. Memory: 32 KiB.
class TrafficHistory {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::size_t kSamplesMax = 360;

  struct Latency {
    double p50_seconds = 0, p90_seconds = 0, p99_seconds = 0;
  };
  /// The requests that ended in one interval.
  struct Sample {
    UnixMs end_ms = 0;
    std::chrono::milliseconds duration{0};
    std::uint64_t requests = 0, client_errors = 0, server_errors = 0;
    std::uint64_t received_bytes = 0, sent_bytes = 0;
    std::optional<Latency> latency = {};  ///< Absent without requests.
  };

  /// `traffic` must outlive this.
  explicit TrafficHistory(const gateway::S3Traffic& traffic) : traffic_(traffic), previous_(traffic.read()) {}

  /// Ends an interval and begins the next. The first call only begins one.
  void sample(UnixMs now_ms, std::chrono::steady_clock::time_point now);
  /// Oldest first.
  const std::deque<Sample>& samples() const { return samples_; }

 private:
  const gateway::S3Traffic& traffic_;
  gateway::S3Traffic::Totals previous_;
  std::optional<std::chrono::steady_clock::time_point> begun_;
  std::deque<Sample> samples_;
};

}  // namespace firn::server
