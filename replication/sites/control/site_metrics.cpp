#include "control/site_metrics.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace firn::replication {
namespace {

constexpr std::size_t kLabelledMax = 20'000;

}  // namespace

Task<std::size_t> SiteMetrics::refresh(const Membership& membership) {
  const Result<SiteStatus> status = co_await read_status(services_, membership);
  if (status) {
    for (const MemberStatus& site : status->sites) add_site(*status, site);
    for (const BucketStatus& bucket : status->buckets) {
      for (const ReplicaStatus& replica : bucket.replicas) add_replica(bucket.name, replica);
    }
  }
  remove_stale();
  if (!status) co_return status.error();
  co_return status->buckets.size();
}

void SiteMetrics::add_site(const SiteStatus& status, const MemberStatus& site) {
  if (site.member.name != status.site) {
    const MetricLabels peer{{"peer", site.member.name}};
    set("firn_site_reachable", "Whether the other site responds and accepts this one", peer, site.reachable ? 1 : 0);
    if (site.last_contact_ms) {
      set("firn_site_last_contact_seconds", "The last contact with the other site, in Unix time", peer,
          static_cast<std::uint64_t>(*site.last_contact_ms / 1'000));
    }
  }
  std::array<std::uint64_t, kStateNames.size()> counts{};
  std::optional<std::uint64_t> lag_seconds;
  for (const BucketStatus& bucket : status.buckets) {
    const auto replica = std::ranges::find(bucket.replicas, site.member.name, &ReplicaStatus::site);
    if (replica == bucket.replicas.end()) continue;
    ++counts.at(static_cast<std::size_t>(replica->state));
    lag_seconds = std::max(lag_seconds, replica->lag_seconds);
  }
  for (std::size_t state = 0; state < counts.size(); ++state) {
    set("firn_site_buckets", "Replicas of a site in each state",
        {{"replica", site.member.name}, {"state", std::string(kStateNames.at(state))}}, counts.at(state));
  }
  set("firn_site_lag_max_seconds", "The highest known lag among the replicas of a site",
      {{"replica", site.member.name}}, lag_seconds);
}

void SiteMetrics::add_replica(const std::string& bucket, const ReplicaStatus& replica) {
  if (labelled_.size() < kLabelledMax) labelled_.emplace(bucket, replica.site);
  if (!labelled_.contains({bucket, replica.site})) return;
  const MetricLabels labels{{"bucket", bucket}, {"replica", replica.site}};
  set("firn_site_lag_known", "Whether the lag of a replica is known", labels, replica.lag_changes ? 1 : 0);
  set("firn_site_lag_changes", "Changes that a replica has not applied", labels, replica.lag_changes);
  set("firn_site_lag_bytes", "Bytes of the versions that a replica has not applied", labels, replica.lag_bytes);
  set("firn_site_lag_seconds", "Age of the oldest change that a replica has not applied", labels, replica.lag_seconds);
  set("firn_site_holes", "Versions that an operator skipped at a replica", labels, replica.holes);
  // The numbers of a pending sync are not all that a failover would lose.
  if (const auto& backlog = replica.backlog; backlog && !backlog->sync_pending) {
    set("firn_site_backlog_changes", "Changes that an unreachable replica has not confirmed", labels, backlog->changes);
    set("firn_site_backlog_bytes", "Bytes of the versions that an unreachable replica has not confirmed", labels,
        backlog->bytes);
    set("firn_site_backlog_seconds", "Age of the oldest change that an unreachable replica has not confirmed", labels,
        backlog->seconds);
  }
}

void SiteMetrics::set(const char* name, const char* help, const MetricLabels& labels,
                      std::optional<std::uint64_t> value) {
  if (!value) return;
  Gauge& gauge = metrics().gauge(name, help, labels);
  gauge.set(static_cast<std::int64_t>(*value));
  current_.insert(&gauge);
}

void SiteMetrics::remove_stale() {
  for (Gauge* gauge : previous_) {
    if (!current_.contains(gauge)) gauge->unset();
  }
  previous_ = std::exchange(current_, {});
}

}  // namespace firn::replication
