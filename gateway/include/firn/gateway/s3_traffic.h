#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string_view>
#include <vector>

#include "firn/base/metrics.h"

namespace firn::gateway {

/// Totals of S3 requests alone. The firn_s3_* metrics also count probes, scrapes, the admin API and the catalog.
///
/// Threads: any.
class S3Traffic {
 public:
  struct OperationCounters {
    Counter requests, client_errors, server_errors;
  };
  struct OperationTotals {
    std::string_view operation;
    std::uint64_t requests = 0;  ///< Including the failed ones.
    std::uint64_t client_errors = 0, server_errors = 0;
  };
  struct Totals {
    std::vector<OperationTotals> operations;  ///< The operations that had requests, by name.
    std::uint64_t received_bytes = 0, sent_bytes = 0;
    std::vector<std::uint64_t> latency_counts;  ///< One for each of `latency_bounds`, and one for slower requests.
  };
  struct Request {
    unsigned status = 200;
    std::uint64_t received_bytes = 0, sent_bytes = 0;
    double seconds = 0;
  };

  S3Traffic();

  /// Takes a lock, so callers keep the result. `operation` must have static storage.
  OperationCounters& counters(std::string_view operation);
  void count(OperationCounters& operation, const Request& request);

  Totals read() const;
  /// In seconds, rising.
  const std::vector<double>& latency_bounds() const { return latency_.upper_bounds(); }

 private:
  mutable std::mutex mutex_;  // Guards the map, not its counters.
  std::map<std::string_view, OperationCounters> operations_;
  Counter received_bytes_;
  Counter sent_bytes_;
  Histogram latency_;
};

/// The process's instance, never destroyed.
S3Traffic& s3_traffic();

}  // namespace firn::gateway
