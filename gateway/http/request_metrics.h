#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "firn/base/errc.h"
#include "firn/base/metrics.h"

namespace firn::gateway {

/// Request metrics by operation.
///
/// Threads: any io thread. Memory: one row per operation name, made at its first request.
class RequestMetrics {
 public:
  explicit RequestMetrics(MetricRegistry& registry);

  struct Outcome {
    std::string_view operation;  ///< The S3 name, in static storage.
    unsigned status = 200;
    std::uint64_t received_bytes = 0;
    std::uint64_t sent_bytes = 0;
    std::chrono::nanoseconds duration{0};
  };
  void count(const Outcome& outcome);
  /// Counts a failure if it concerns credentials or rights.
  void count_rejection(Errc code);

  Gauge& connections() { return connections_; }
  Counter& refused_connections() { return refused_connections_; }
  Counter& displaced_connections() { return displaced_connections_; }
  Counter& malformed_requests() { return malformed_requests_; }
  std::string text() const { return registry_.text(); }

 private:
  struct Row;
  Row& row(std::string_view operation);

  const std::uint64_t id_;  ///< Unique in the process. The key of the per-thread row caches.
  MetricRegistry& registry_;
  Counter& received_bytes_;
  Counter& sent_bytes_;
  Gauge& connections_;
  Counter& refused_connections_;
  Counter& displaced_connections_;
  Counter& malformed_requests_;
  Counter& wrong_credentials_;
  Counter& expired_credentials_;
  Counter& denials_;
  Counter& authorizer_failures_;
  Counter& delta_overwrites_;
};

}  // namespace firn::gateway
