#include <utility>

#include "firn/metadata/sites.h"
#include "services.h"

namespace firn::lifecycle {
namespace {

/// One batch of an expiry or upload queue.
Task<> expire_batch(Services& services, metadata::BucketQueue queue, const Clock& clock) {
  Batch batch(services, queue, clock);
  CO_TRY_LET(const bool has_rules, co_await batch.read());
  if (!has_rules) co_return Unit{};
  if (queue.queue == metadata::DueQueue::expiry) {
    CO_TRY_LET(const metadata::BucketDuties duties, co_await metadata::read_duties(services.metadata, queue.bucket));
    // Only the writer expires versions. A replica still evaluates its keys, which drops those that the writer removed.
    if (!duties.writes) {
      for (KeyPlan& plan : batch.plans()) plan.postpone({}, clock.now_unix_ms());
    }
  }
  metadata::ExpireVersions command{.bucket = queue.bucket, .rules = batch.fence().revision};
  for (const KeyPlan& plan : batch.plans()) {
    for (const Step& step : plan.steps()) {
      if (step.action.kind == Action::Kind::abort_upload) {
        command.uploads.push_back(step.upload);
      } else {
        command.versions.push_back(step.version);
      }
    }
  }
  if (!command.versions.empty() || !command.uploads.empty()) {
    CO_TRY_LET(const auto failures, co_await services.metadata.execute(std::move(command)));
    auto failure = failures.begin();
    for (KeyPlan& plan : batch.plans()) {
      for (const Step& step : plan.steps()) batch.note_result(plan, step, *failure++);
    }
  }
  co_return co_await batch.finish();
}

/// One batch of each due queue, so that buckets take turns.
Task<jobs::Outcome> expire(Services& services, Backoff& backoff, jobs::Run& run) {
  const Clock& clock = run.context().clock;
  CO_TRY_LET(const auto queues, co_await list_due_queues(services, run, false));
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
  job.step = [&services, backoff = Backoff(services)](jobs::Run& run) mutable {
    return expire(services, backoff, run);
  };
  return job;
}

}  // namespace firn::lifecycle
