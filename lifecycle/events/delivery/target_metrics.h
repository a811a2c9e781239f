#pragma once

#include <string>

#include "firn/base/metrics.h"
#include "firn/changelog/dispatcher.h"
#include "firn/metadata/groups.h"

namespace firn::events {

struct TargetCounters {
  explicit TargetCounters(const std::string& target);
  Counter& delivered;
  Counter& failures;
  Counter& gaps;
};

/// The lag of a target's buckets in one metadata group. The gauges are exported only while this object lives.
struct LagGauges {
  LagGauges(const std::string& target, metadata::GroupId group);
  ~LagGauges();
  LagGauges(const LagGauges&) = delete;
  LagGauges& operator=(const LagGauges&) = delete;
  void set(const changelog::TargetLag& lag);
  Gauge& changes;
  Gauge& seconds;
};

}  // namespace firn::events
