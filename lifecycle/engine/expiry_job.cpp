#include <algorithm>
#include <chrono>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/site_settings.h"
#include "firn/metadata/sites.h"
#include "services.h"

namespace firn::lifecycle {
namespace {

Task<bool> has_unpinned_replayed_tables(metadata::Client& client, BucketId bucket) {
  const metadata::GetEntry marker{.scope = bucket, .kind = std::string(metadata::kReplayedTablesKind)};
  CO_TRY_LET(const auto marked, co_await client.read(marker));
  metadata::ListPendingTables query{.scope = bucket};
  for (bool more = marked.has_value(); more;) {
    CO_TRY_LET(const auto page, co_await client.read(query));
    more = page.truncated;
    for (const metadata::Table& table : page.rows) {
      if (table.state == metadata::TableState::live && !table.fully_pinned) co_return true;
      query.after_bucket = table.bucket;
      query.after_id = table.id;
    }
  }
  co_return false;
}

/// False at a replica. Errc::cancelled while a new writer pins its tables, because only a pin protects a file outside
/// its table's location. A damaged table is never fully pinned, so that wait ends after a day.
Task<bool> may_expire(Services& services, metadata::BucketQueue queue, const Clock& clock) {
  if (queue.queue != metadata::DueQueue::expiry) co_return true;
  CO_TRY_LET(const metadata::BucketDuties duties, co_await metadata::read_duties(services.metadata, queue.bucket));
  if (duties.writes && !duties.deletes_table_files) {
    // The brake learns of a promotion only at its next update.
    const metadata::GetBinding binding{queue.bucket};
    CO_TRY_LET(const auto bound, co_await services.metadata.read(binding));
    if (bound && bound->binding.maintenance_paused) co_return Errc::cancelled;
  }
  bool pinning = false;
  if (duties.writes) {
    CO_TRY_LET(pinning, co_await has_unpinned_replayed_tables(services.metadata, queue.bucket));
  }
  if (!pinning) {
    services.pinning_since.erase(queue.bucket);
    co_return duties.writes;
  }
  const auto since = services.pinning_since.try_emplace(queue.bucket, clock.steady_now()).first->second;
  if (clock.steady_now() - since < std::chrono::days(1)) co_return Errc::cancelled;
  co_return true;
}

/// All writes of the metadata group wait for a command. In a large bucket, a step costs up to 100 µs.
constexpr std::size_t kStepsPerCommand = 250;

struct PlannedStep {
  KeyPlan* plan;
  const Step* step;
};

Task<> expire_steps(Services& services, BucketId bucket, Batch& batch, std::span<const PlannedStep> steps) {
  metadata::ExpireVersions command{.bucket = bucket, .rules = batch.fence().revision};
  for (const auto& [plan, step] : steps) {
    CO_TRY(FIRN_INVARIANT(step->action.kind != Action::Kind::transition));
    if (step->action.kind == Action::Kind::abort_upload) {
      command.uploads.push_back(step->upload);
    } else {
      command.versions.push_back(step->version);
    }
  }
  if (services.options.brake.stops()) co_return error(Errc::cancelled, kBrakedReason);
  CO_TRY_LET(const auto failures, co_await services.metadata.execute(std::move(command)));
  auto failure = failures.begin();
  for (const auto& [plan, step] : steps) batch.note_result(*plan, *step, *failure++);
  co_return Unit{};
}

Task<> spare_protected_tables(Services& services, BucketId bucket, Batch& batch, UnixMs now_ms) {
  metadata::FindSparedFolders query{.bucket = bucket};
  std::vector<KeyPlan*> asked;
  for (KeyPlan& plan : batch.plans()) {
    if (!plan.expires_current()) continue;
    asked.push_back(&plan);
    query.keys.push_back(plan.key());
  }
  if (asked.empty()) co_return Unit{};
  CO_TRY_LET(const auto found, co_await metadata::find_spared_folders(services.metadata, std::move(query)));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (found.spares(i)) asked[i]->spare_current(now_ms);
  }
  co_return Unit{};
}

/// One batch of an expiry or upload queue.
Task<> expire_batch(Services& services, metadata::BucketQueue queue, const Clock& clock) {
  CO_TRY_LET(const bool writes, co_await may_expire(services, queue, clock));
  Batch batch(services, queue, clock);
  CO_TRY_LET(const bool has_rules, co_await batch.read());
  if (!has_rules) co_return Unit{};
  // Only the writer expires versions. A replica still evaluates its keys, which drops those that the writer removed.
  if (!writes) {
    for (KeyPlan& plan : batch.plans()) plan.postpone({}, clock.now_unix_ms());
  }
  CO_TRY(co_await spare_protected_tables(services, queue.bucket, batch, clock.now_unix_ms()));
  std::vector<PlannedStep> steps;
  for (KeyPlan& plan : batch.plans()) {
    for (const Step& step : plan.steps()) steps.push_back({&plan, &step});
  }
  for (std::span<const PlannedStep> rest = steps; !rest.empty();) {
    const auto some = rest.first(std::min(rest.size(), kStepsPerCommand));
    CO_TRY(co_await expire_steps(services, queue.bucket, batch, some));
    rest = rest.subspan(some.size());
  }
  co_return co_await batch.finish();
}

/// One batch of each due queue, so that buckets take turns.
Task<jobs::Outcome> expire(Services& services, FailedQueues& backoff, jobs::Run& run) {
  const Clock& clock = run.context().clock;
  CO_TRY_LET(const auto queues, co_await list_due_queues(services, run, false));
  if (services.options.brake.stops()) co_return jobs::Outcome{.reason = kBrakedReason};
  bool worked = false;
  for (const metadata::BucketQueue queue : queues) {
    if (run.stopping()) break;
    if (backoff.is_waiting(queue, clock)) continue;
    const Result<> done = co_await expire_batch(services, queue, clock);
    if (done) {
      backoff.succeeded(queue);
      worked = true;
    } else {
      co_await backoff.failed(queue, done.error(), clock);
    }
  }
  if (worked) co_return jobs::Outcome{jobs::Outcome::Kind::more};
  co_return backoff.outcome(false, clock);
}

}  // namespace

jobs::Job expiry_job(Services& services) {
  jobs::Job job = lifecycle_job(kExpiryJob, services.pace);
  job.step = [&services, backoff = FailedQueues(services)](jobs::Run& run) mutable {
    return expire(services, backoff, run);
  };
  return job;
}

}  // namespace firn::lifecycle
