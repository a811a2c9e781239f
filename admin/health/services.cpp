// The checks of keys, tiers, targets, tables, jobs and the deletion pause.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>

#include "firn/admin/deletion_watch.h"
#include "firn/base/gather.h"
#include "firn/base/try.h"
#include "firn/base/violations.h"
#include "firn/events/notifier.h"
#include "firn/events/targets.h"
#include "firn/iceberg/system_tables.h"
#include "firn/iceberg/table_commands.h"
#include "firn/kms/keys.h"
#include "firn/lifecycle/engine.h"
#include "firn/node/background_jobs.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/push/pusher.h"
#include "firn/push/targets.h"
#include "firn/tiers/mover.h"
#include "firn/tiers/remote_tiers.h"
#include "health/checks.h"
#include "health/growth.h"
#include "route.h"

namespace firn::server::health {
namespace {

/// A job is listed when it has failed and has had no success for this long. An election or a restart takes less.
constexpr std::chrono::milliseconds kJobFailureTolerated = std::chrono::seconds(30);
const auto kStarted = std::chrono::steady_clock::now();

std::string describe_key(const Context& context, const kms::MasterKeyStatus& key) {
  const std::string name = key.name.empty() ? "The cluster key" : "Master key " + key.name;
  std::string message = fmt::format("{} is unusable{}: {}", name, context.on_node(), key.problem);
  if (key.name.empty())
    message += "; after a change of that key or of the root password, set FIRN_PREVIOUS_CLUSTER_KEY";
  return message;
}

/// Fails if the tier's store does not respond. Otherwise returns its damage, if any.
Task<std::string> probe_tier(tiers::RemoteTiers& remotes, const std::string& tier) {
  CO_TRY(co_await remotes.list_marks(tier));
  co_return co_await remotes.recheck_damage(tier);
}

std::string delivery_problem(const push::BucketStatus& bucket) {
  if (!bucket.error.empty()) return bucket.error;
  if (!bucket.failures.empty()) return bucket.failures.front().key + ": " + bucket.failures.front().error;
  return bucket.lag_seconds > kLagSecondsMax ? fmt::format("it is {} minutes behind", bucket.lag_seconds / 60) : "";
}

std::string delivery_problem(const events::BucketStatus& bucket) { return bucket.error; }

/// Lists the first bucket of each target that has a problem.
template <class TargetStatus>
void check_deliveries(Code code, const std::vector<TargetStatus>& targets, Findings& findings) {
  for (const TargetStatus& target : targets) {
    for (const auto& bucket : target.buckets) {
      const std::string problem = delivery_problem(bucket);
      if (problem.empty()) continue;
      findings.add(code, target.name,
                   fmt::format("Target {} does not keep up with bucket {}: {}", target.name, bucket.bucket, problem));
      break;
    }
  }
}

std::string describe_period(std::chrono::milliseconds period) {
  const auto count = [period](auto unit) { return static_cast<std::uint64_t>(period / unit); };
  if (period >= std::chrono::days(2)) return count_of(count(std::chrono::days(1)), "day");
  if (period >= std::chrono::hours(2)) return count_of(count(std::chrono::hours(1)), "hour");
  return count_of(count(std::chrono::minutes(1)), "minute");
}

std::string describe_rotation(const Cluster& cluster, const kms::Status& status) {
  if (const auto others = cluster.heartbeats().nodes_with_other_key(); !others.empty()) {
    return fmt::format("Keep it: nodes {} and {} may have different keys.", cluster.own().value, others.front().value);
  }
  if (status.needs_accepted_key) return "Keep it: the stored secrets still need it.";
  return "All nodes have the same key, and nothing needs the second one.";
}

bool is_failing(const jobs::Status& job) {
  const bool is_own = job.state != jobs::State::standby && job.state != jobs::State::stopped;
  if (!is_own || !job.last || job.last->result != jobs::StepResult::failed) return false;
  if (!job.last_success_ms) return std::chrono::steady_clock::now() - kStarted > kJobFailureTolerated;
  return system_clock_source().now_unix_ms() - *job.last_success_ms > kJobFailureTolerated.count();
}

}  // namespace

Task<> check_keys(const Context& context, Findings& findings) {
  if (context.mounted.has_well_known_root) {
    findings.add("root_credential_well_known", "",
                 "The root credential is well known, so only private addresses are served.");
  }
  if (context.mounted.keys == nullptr) co_return Unit{};
  CO_TRY_LET(const kms::Status status, co_await context.mounted.keys->status());
  if (const Cluster* const cluster = context.node.cluster(); cluster != nullptr && cluster->accepts_second_key()) {
    findings.add("cluster_key_accepted", "",
                 "A second cluster key is accepted. " + describe_rotation(*cluster, status));
  }
  for (const kms::MasterKeyStatus& key : status.master_keys) {
    if (!key.problem.empty() && !key.dismissed) findings.add("key_unusable", key.name, describe_key(context, key));
  }
  co_return Unit{};
}

Task<> check_tiers(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto names, co_await context.mounted.tiers.names());
  std::vector<Task<std::string>> probes;
  probes.reserve(names.size());
  for (const std::string& tier : names) probes.push_back(probe_tier(context.mounted.tiers, tier));
  const auto results = co_await gather(context.node.runtime(), std::move(probes));
  for (std::size_t i = 0; i < names.size(); ++i) {
    const Result<std::string>& damage = results[i];
    if (damage && !damage->empty()) findings.add("tier_damaged", names[i], "A read failed in " + *damage);
    if (damage || damage.code() == Errc::not_found) continue;
    findings.add("tier_unavailable", names[i],
                 fmt::format("A check{} failed: {}", context.on_node(), describe_failure(damage.error())));
  }
  co_return Unit{};
}

Task<> check_tier_recovery(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto names, co_await context.mounted.tiers.names());
  for (const std::string& tier : names) {
    CO_TRY_LET(const tiers::TierUsage usage, co_await context.mounted.mover.usage(tier));
    if (!usage.needs_recovery) continue;
    findings.add("tier_needs_recovery", tier, fmt::format("Tier {} has objects that this store may not know", tier));
  }
  co_return Unit{};
}

Task<> check_replication_targets(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto replication, co_await context.mounted.pusher.targets().list());
  check_deliveries("replication_target_failing", replication, findings);
  co_return Unit{};
}

Task<> check_event_targets(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto notification, co_await context.mounted.notifier.targets().list());
  check_deliveries("event_target_failing", notification, findings);
  co_return Unit{};
}

Task<> check_tables(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto troubles, co_await context.mounted.tables.list_troubles());
  for (const iceberg::TableCommands::Trouble& trouble : troubles) {
    const std::string& table = trouble.table;
    check_table_growth(trouble, findings);
    if (const auto& failure = trouble.failure) {
      findings.add("table_maintenance_failing", table,
                   fmt::format("Maintenance of table {} fails: {}", table, *failure));
    }
    if (const auto& held = trouble.held) {
      findings.add(
          "table_compaction_held", table,
          fmt::format("Compaction of {} of table {} waits for {}.", count_of(held->files, "file"), table, held->hold),
          held->since_ms);
    }
    if (const auto since_ms = trouble.backlog_grows_since_ms) {
      findings.add("table_backlog_growing", table,
                   fmt::format("The compaction backlog of table {} has grown for over a day.", table), *since_ms);
    }
    if (const auto future_ms = trouble.future_time_ms) {
      const auto ahead = std::chrono::milliseconds(*future_ms - context.node.agreed_clock().now_unix_ms());
      findings.add("table_times_ahead", table,
                   fmt::format("Table {} has a time {} ahead of the clock, so time travel can miss commits, and Spark, "
                               "Trino and Flink may fail to write.",
                               table, describe_period(ahead)));
    }
    const std::uint64_t history_bytes = trouble.excess_history_bytes;
    if (history_bytes == 0) continue;
    findings.add(
        "table_history_large", table,
        fmt::format("Old snapshots of table {} keep {} GiB, and no policy expires them.", table, history_bytes >> 30));
  }
  co_return Unit{};
}

Task<> check_catalogs(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto failures, co_await context.mounted.tables.list_failing_catalogs());
  for (const auto& [catalog, reason] : failures) {
    findings.add("catalog_failing", catalog, fmt::format("No table of catalog {} is maintained: {}", catalog, reason));
  }
  co_return Unit{};
}

Task<> check_lifecycle_rules(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto warnings, co_await context.mounted.lifecycle.find_endangered_tables());
  for (const auto& [bucket, warning] : warnings) findings.add("lifecycle_breaks_table", bucket, warning);
  co_return Unit{};
}

Task<> check_system_tables(const Context& context, Findings& findings) {
  if (context.mounted.system_tables == nullptr) co_return Unit{};
  CO_TRY_LET(const auto troubles, co_await context.mounted.system_tables->list_troubles());
  for (const auto& [table, reason, has_gap] : troubles) {
    if (has_gap) {
      findings.add("journal_incomplete", table, fmt::format("Table {} is incomplete: {}", table, reason));
    } else {
      findings.add("system_table_stalled", table, fmt::format("Rows do not reach table {}: {}", table, reason));
    }
  }
  co_return Unit{};
}

Task<> check_jobs(const Context& context, Findings& findings) {
  std::set<std::string> listed{"metadata-backup", "audit-table"};  // They have codes of their own.
  for (const jobs::Status& job : context.node.jobs().runner().snapshot()) {
    if (!job.last || !is_failing(job) || !listed.insert(job.name).second) continue;
    findings.add("job_failing", job.name,
                 fmt::format("Job {} fails{}: {}", job.name, context.on_node(), job.last->reason));
  }
  co_return Unit{};
}

Task<> check_invariants(const Context& context, Findings& findings) {
  for (const Violation& violation : invariant_violations()) {
    findings.add("invariant_violated", violation.place,
                 fmt::format("An internal check has stopped a request or a job {}{}: {}",
                             count_of(violation.count, "time"), context.on_node(), violation.expression),
                 violation.first_ms);
  }
  co_return Unit{};
}

Task<> check_deletion(const Context& context, Findings& findings) {
  DeletionWatch& watch = context.mounted.deletion;
  const Result<> refreshed = co_await watch.refresh();
  for (const jobs::Pause& pause : watch.brake().pauses()) {
    findings.add("deletion_paused", std::string(to_string(pause.reason)), watch.describe(pause), pause.since_ms);
  }
  if (const auto behind = watch.brake().clock_set_back(); behind.count() > 0) {
    findings.add("clock_set_back", "",
                 fmt::format("The clock is {} before the store's last run", describe_period(behind)));
  }
  co_return refreshed;
}

}  // namespace firn::server::health
