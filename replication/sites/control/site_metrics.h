#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>

#include "control/status.h"
#include "firn/base/metrics.h"

namespace firn::replication {

/// Publishes the status as gauges. A gauge is absent while its value is unknown, and after this object is destroyed.
///
/// Threads: io thread 0.
class SiteMetrics {
 public:
  /// The (bucket, replica) pairs that have gauges. The registry never forgets a label, so this set is bounded.
  using Labelled = std::set<std::pair<std::string, std::string>>;

  SiteMetrics(const Services& services, Labelled& labelled) : services_(services), labelled_(labelled) {}
  ~SiteMetrics() { remove_stale(); }

  /// Returns the number of buckets.
  Task<std::size_t> refresh(const Membership& membership);

 private:
  void add_site(const SiteStatus& status, const MemberStatus& site);
  void add_replica(const std::string& bucket, const ReplicaStatus& replica);
  void set(const char* name, const char* help, const MetricLabels& labels, std::optional<std::uint64_t> value);
  /// Removes the gauges that were not set since the previous call.
  void remove_stale();

  const Services& services_;
  Labelled& labelled_;
  std::unordered_set<Gauge*> previous_, current_;
};

}  // namespace firn::replication
