#include "target_metrics.h"

namespace firn::events {
namespace {

Counter& counter(const std::string& name, const std::string& help, const std::string& target) {
  return metrics().counter(name, help, MetricLabels(1, {"target", target}));
}

MetricLabels labels_of(const std::string& target, metadata::GroupId group) {
  return {{"target", target}, {"group", std::to_string(group.value)}};
}

}  // namespace

TargetCounters::TargetCounters(const std::string& target)
    : delivered(counter("firn_events_delivered_total", "Events that the target confirmed.", target)),
      failures(counter("firn_event_failures_total", "Deliveries that failed and will be retried.", target)),
      gaps(counter("firn_event_gaps_total", "Times that undelivered events were dropped from a change log.", target)) {}

LagGauges::LagGauges(const std::string& target, metadata::GroupId group)
    : changes(metrics().gauge("firn_event_lag_changes", "Bucket changes that are not yet processed for the target.",
                              labels_of(target, group))),
      seconds(metrics().gauge("firn_event_lag_seconds", "Age of the oldest change that is not yet processed.",
                              labels_of(target, group))) {}

void LagGauges::set(const changelog::TargetLag& lag) {
  changes.set(lag.changes);
  seconds.set(lag.seconds);
}

LagGauges::~LagGauges() {
  changes.unset();
  seconds.unset();
}

}  // namespace firn::events
