#include "services.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/retry.h"

namespace firn::lifecycle {
namespace {

using std::chrono::milliseconds;

constexpr auto kActionNames = std::to_array<std::string_view>(
    {"expire_current", "expire_noncurrent", "remove_marker", "transition", "abort_upload"});

struct Metrics {
  Metrics() {
    for (std::size_t i = 0; i < kActionNames.size(); ++i) {
      const MetricLabels labels{{"action", std::string(kActionNames[i])}};
      actions[i] = &metrics().counter("firn_lifecycle_actions_total", "Lifecycle actions that were done.", labels);
      bytes[i] = &metrics().counter("firn_lifecycle_bytes_total", "Sizes of the versions that they affected.", labels);
    }
  }

  std::array<Counter*, kActionNames.size()> actions{}, bytes{};
  Counter& keys = metrics().counter("firn_lifecycle_due_keys_total", "Keys that were read from the due-time index.");
  Counter& versions = metrics().counter("firn_lifecycle_evaluated_total", "Versions and uploads read for due keys.");
  Counter& retries = metrics().counter("firn_lifecycle_retries_total", "Lifecycle actions that were postponed.");
  Counter& failures = metrics().counter("firn_lifecycle_failures_total", "Batches of lifecycle work that failed.");
  Gauge& paused = metrics().gauge("firn_lifecycle_paused", "1 while lifecycle distrusts this node's clock.");
};

Metrics& counts() {
  static Metrics instance;
  return instance;
}

bool is_concurrent_change(Errc code) {
  return code == Errc::stale_attempt || code == Errc::revision_mismatch || code == Errc::no_such_bucket ||
         code == Errc::cancelled || code == Errc::read_only_replica;
}

}  // namespace

std::string_view to_string(Action::Kind kind) { return kActionNames[static_cast<std::size_t>(kind)]; }

bool Services::paused() const {
  const jobs::Brake& brake = options.brake;
  counts().paused.set(brake.clock_gap() >= jobs::kClockJump || !brake.clock_agrees() ? 1 : 0);
  return !brake.trusts_clock();
}

// The rules' revision fences the commands, so the jobs need no write to start and also run on full drives.
jobs::Job lifecycle_job(std::string name, const Pace& pace) {
  return {.name = std::move(name),
          .scope = jobs::Scope::group_leader,
          .interval = milliseconds(pace.poll_ms),
          .retry_max = milliseconds(pace.retry_ms),
          .fenced = false};
}

Task<metadata::Bucket> find_bucket_by_id(metadata::Client& metadata, BucketId id) {
  constexpr std::size_t kPage = 1000;
  for (std::string after;;) {
    CO_TRY_LET(const auto buckets, co_await metadata.list_buckets(after, std::string(), kPage));
    const auto found = std::ranges::find(buckets, id, &metadata::Bucket::id);
    if (found != buckets.end()) co_return *found;
    if (buckets.size() < kPage) co_return error(Errc::no_such_bucket);
    after = buckets.back().name;
  }
}

Task<std::vector<metadata::BucketQueue>> list_due_queues(Services& services, const jobs::Run& run, bool transitions) {
  const Clock& clock = run.context().clock;
  const metadata::ListDueQueues query{metadata::group_scope(run.group()), transitions, clock.now_unix_ms()};
  CO_TRY_LET(metadata::DueQueues queues, co_await services.metadata.read(query));
  if (services.paused()) queues.due.clear();
  co_return std::move(queues.due);
}

bool FailedQueues::is_waiting(metadata::BucketQueue queue, const Clock& clock) {
  const auto found = waits_.find(queue);
  return found != waits_.end() && clock.steady_now() < found->second.until;
}

boost::asio::awaitable<void> FailedQueues::failed(metadata::BucketQueue queue, Error failure, const Clock& clock) {
  const Pace& pace = services_->pace;
  if (is_concurrent_change(failure.code)) {
    waits_[queue] = Wait{.until = clock.steady_now() + milliseconds(pace.poll_ms / 2)};
    co_return;
  }
  counts().failures.add();
  const auto bucket = co_await find_bucket_by_id(services_->metadata, queue.bucket);
  Wait& wait = waits_[queue];
  const Backoff backoff{milliseconds(1000), milliseconds(pace.retry_ms)};
  wait.until = clock.steady_now() + backoff.after(++wait.failures);
  std::string reason = fmt::format("bucket {}: {}", bucket ? bucket->name : std::to_string(queue.bucket.value),
                                   failure.detail.empty() ? firn::to_string(failure.code) : failure.detail);
  if (reason != wait.reason) log::warn("lifecycle: {}; retrying", reason);
  wait.reason = std::move(reason);
}

jobs::Outcome FailedQueues::outcome(bool worked, const Clock& clock) {
  // A queue that has not been tried again for so long is gone or idle.
  const auto stale = clock.steady_now() - milliseconds(services_->pace.retry_ms);
  std::erase_if(waits_, [stale](const auto& each) { return each.second.until < stale; });
  jobs::Outcome outcome{worked ? jobs::Outcome::Kind::worked : jobs::Outcome::Kind::idle};
  const auto failing = std::ranges::find_if(waits_, [](const auto& each) { return !each.second.reason.empty(); });
  if (failing != waits_.end()) outcome.reason = "retrying " + failing->second.reason;
  if (services_->paused()) outcome.reason = kPausedReason;
  if (!worked && waits_.empty() && outcome.reason.empty()) outcome.quiet = milliseconds(services_->pace.quiet_ms);
  return outcome;
}

Task<bool> Batch::read() {
  CO_TRY_LET(stored_, co_await read_rules(services_.metadata, queue_.bucket));
  if (!stored_) {
    const metadata::ClearDueKeys clear{queue_.bucket};
    CO_TRY(co_await services_.metadata.execute(clear));
    co_return false;
  }
  const metadata::ReadDueKeys query{queue_.bucket, queue_.queue, clock_.now_unix_ms()};
  if (services_.paused()) co_return error(Errc::cancelled, kPausedReason);
  CO_TRY_LET(const auto page, co_await services_.metadata.read(query));
  const Evaluator evaluator(stored_->rules, services_.options.day);
  counts().keys.add(page.rows.size());
  for (const metadata::DueKey& due : page.rows) {
    counts().versions.add(due.versions.size() + due.uploads.size());
    plans_.emplace_back(due, queue_.queue, evaluator, services_.pace, query.now_ms);
    CO_TRY(check_steps(due, plans_.back().steps(), services_.pace.day_ms, query.now_ms));
  }
  co_return true;
}

void Batch::note_result(KeyPlan& plan, const Step& step, std::optional<Errc> failure) const {
  if (failure) {
    counts().retries.add();
    plan.note_failure(*failure, clock_.now_unix_ms());
    return;
  }
  const auto kind = static_cast<std::size_t>(step.action.kind);
  counts().actions[kind]->add();
  counts().bytes[kind]->add(step.size_bytes);
}

Task<> Batch::finish() {
  const UnixMs now_ms = clock_.now_unix_ms();
  metadata::UpdateDueKeys command{.bucket = queue_.bucket,
                                  .queue = queue_.queue,
                                  .rules = fence().revision,
                                  .horizon_ms = now_ms + services_.pace.hour_ms};
  for (const KeyPlan& plan : plans_) command.updates.push_back(plan.update(now_ms));
  co_return co_await services_.metadata.execute(std::move(command));
}

}  // namespace firn::lifecycle
