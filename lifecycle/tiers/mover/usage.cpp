#include "usage.h"

#include <utility>

#include "firn/base/log.h"
#include "firn/tiers/error_counters.h"

namespace firn::tiers {
namespace {

using metadata::TierQueue;

void add(TierSummary& sum, const metadata::TierState& tier) {
  sum.usage.objects += tier.objects;
  sum.usage.stored_bytes += tier.stored_bytes;
  sum.usage.referenced_bytes += tier.referenced_bytes;
  sum.usage.pending_deletions += tier.queue(TierQueue::deletions).length;
  sum.is_restored |= tier.needs_recovery();
  sum.pending_restores += tier.queue(TierQueue::restores).length;
  sum.is_recovering |= tier.recovering();
  sum.recovery.objects_read += tier.recovery.objects_read;
  sum.recovery.versions_repointed += tier.recovery.versions_repointed;
  sum.recovery.objects_unreadable += tier.recovery.objects_unreadable;
  if (sum.recovery.failure.empty()) sum.recovery.failure = tier.recovery.failure;
}

void add(TierSummary& sum, const Ownership& ownership) {
  const metadata::RecoveryReport& report = ownership.claim.report;
  sum.usage.needs_recovery = sum.is_restored || ownership.needs_recovery();
  if (ownership.claim.scans && !sum.is_restored) {
    sum.recovery = {false, report.objects_read, report.versions_repointed, report.objects_unreadable, {}};
  }
  sum.recovery.running = sum.is_recovering || ownership.claim.running;
  if (sum.recovery.failure.empty()) sum.recovery.failure = report.failure;
}

/// Unsets the gauges if `summary` is null.
void publish(const std::string& tier, const TierSummary* summary) {
  const TierSummary values = summary != nullptr ? *summary : TierSummary{};
  const auto set = [&](const char* name, const char* help, std::uint64_t value) {
    Gauge& gauge = metrics().gauge(name, help, {{"tier", tier}});
    gauge.set(static_cast<std::int64_t>(value));
    if (summary == nullptr) gauge.unset();
  };
  set("firn_tier_objects", "Objects in the tier that a version refers to.", values.usage.objects);
  set("firn_tier_stored_bytes", "Payload of those objects.", values.usage.stored_bytes);
  set("firn_tier_referenced_bytes", "The part of that payload that versions refer to.", values.usage.referenced_bytes);
  set("firn_tier_pending_deletions", "Objects in the tier that wait for deletion.", values.usage.pending_deletions);
  set("firn_tier_pending_restores", "Versions that wait for a local copy.", values.pending_restores);
  set("firn_tier_needs_recovery",
      "1 from a metadata restore or another store's mark until `firn tier recover` has finished.",
      values.usage.needs_recovery ? 1 : 0);
}

class UsageStep {
 public:
  Task<jobs::Outcome> operator()(jobs::Run& run) {
    CO_TRY_LET(auto tiers, co_await summarize_tiers(run.context().metadata));
    for (const auto& [name, summary] : tiers) {
      register_error_counters(name);
      publish(name, &summary);
      if (summary.usage.needs_recovery && !last_[name].usage.needs_recovery) {
        log::warn(
            "the metadata was restored, or another store has used tier {0}: nothing is deleted there until you run "
            "`firn tier recover {0}`",
            name);
      }
    }
    for (const auto& [name, summary] : last_) {
      if (!tiers.contains(name)) publish(name, nullptr);
    }
    last_ = std::move(tiers);
    co_return jobs::Outcome{jobs::Outcome::Kind::idle, "the metrics of the tiers are up to date", jobs::kQuiet};
  }

 private:
  std::map<std::string, TierSummary> last_;
};

}  // namespace

Task<std::map<std::string, TierSummary>> summarize_tiers(metadata::Client& client) {
  std::map<std::string, TierSummary> summaries;
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    const metadata::ListTiers list{metadata::group_scope(group)};
    CO_TRY_LET(const auto tiers, co_await client.read(list));
    for (const metadata::TierState& tier : tiers) {
      if (!tier.retired) add(summaries[tier.name], tier);
    }
  }
  for (auto& [name, summary] : summaries) {
    CO_TRY_LET(const Ownership ownership, co_await load_ownership(client, name));
    add(summary, ownership);
  }
  co_return summaries;
}

jobs::Job usage_job(const Services& services) {
  return {.name = "tier-usage", .interval = services.poll_interval() * 2, .step = UsageStep()};
}

}  // namespace firn::tiers
