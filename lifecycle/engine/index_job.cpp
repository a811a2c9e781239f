#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/changelog/follower.h"
#include "firn/jobs/runner.h"
#include "firn/lifecycle/table_advisor.h"
#include "firn/metadata/sites.h"
#include "services.h"

namespace firn::lifecycle {
namespace {

using metadata::Change;
using metadata::Consumer;
using metadata::DueQueue;

Task<> advise(Services& services, BucketId id, const Rules& rules) {
  CO_TRY_LET(const metadata::Bucket bucket, co_await find_bucket_by_id(services.metadata, id));
  CO_TRY(co_await services.tables.rules_changed(bucket));
  log::info("lifecycle: scanning bucket {} for its rules", bucket.name);
  const auto findings = co_await services.tables.examine(bucket, rules);
  if (!findings) {
    log::warn("lifecycle: bucket {}: cannot search for tables: {}", bucket.name, findings.error().detail);
    co_return Unit{};
  }
  for (const std::string& warning : findings->warnings) log::warn("lifecycle: bucket {}: {}", bucket.name, warning);
  co_return Unit{};
}

bool acts_in(const Rule& rule, DueQueue queue) {
  if (queue == DueQueue::uploads) return rule.abort_upload_days.has_value();
  if (queue == DueQueue::transition) return !rule.transitions.empty() || !rule.noncurrent_transitions.empty();
  return rule.expiration_days || rule.expiration_date_ms || rule.noncurrent_expiration_days ||
         rule.expired_delete_marker.value_or(false);
}

/// Turns one bucket's changes, versions and uploads into hints. A hint may be too early, but never too late.
class Indexer final : public changelog::Sink {
 public:
  Indexer(Services& services, BucketId bucket, const Rules& rules, const jobs::Run& run)
      : services_(services), bucket_(bucket), rules_(rules), evaluator_(rules, services.options.day), run_(run) {}

  Task<> apply_changes(std::span<const Change> changes) override {
    CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(services_.metadata, bucket_));
    for (const Change& change : changes) note(change, versioning.state != metadata::Versioning::State::off);
    co_return co_await flush(false);
  }

  Task<> apply_page(const metadata::ScanPage& page) override {
    static Counter& scanned = metrics().counter("firn_lifecycle_scanned_total", "Versions read after rule changes.");
    const UnixMs now_ms = run_.context().clock.now_unix_ms();
    for (const metadata::KeyedVersion& found : page.versions.rows) {
      // The key's other versions may be on another page, so assume the place in which this one is due soonest.
      const Version version{found.key, found.object, found.latest, true, UINT32_MAX};
      if (const auto expiry = evaluator_.expiry(version)) hint(DueQueue::expiry, found.key, expiry->due_ms);
      // The same assumption could hide a transition behind an expiry that does not apply.
      if (!found.latest) recheck(DueQueue::transition, found.key, true, false);
      if (const auto move = evaluator_.transition(version, now_ms)) hint(DueQueue::transition, found.key, move->due_ms);
    }
    // The follower leaves out changes to the versions that it has not reached. They can affect those that it has.
    if (page.after && page.after->below_sequence) {
      recheck(DueQueue::expiry, page.after->key, true, false);
      recheck(DueQueue::transition, page.after->key, true, false);
    }
    scanned.add(page.versions.rows.size());
    CO_TRY(co_await flush(true));
    if (page.after) co_return Unit{};
    CO_TRY(co_await scan_uploads());
    co_return co_await advise(services_, bucket_, rules_);
  }

 private:
  struct Pending {
    UnixMs due_ms = kNever;
    bool only_existing = true;
  };

  void hint(DueQueue queue, const std::string& key, UnixMs due_ms, bool only_existing = false) {
    if (due_ms == kNever) return;
    Pending& pending = pending_[{queue, key}];
    pending.due_ms = std::min(pending.due_ms, due_ms);
    pending.only_existing = pending.only_existing && only_existing;
  }

  /// Has the key evaluated now if an action `may_follow`, or if it `may_end` so that the key's item can be dropped.
  void recheck(DueQueue queue, const std::string& key, bool may_follow, bool may_end) {
    const auto applies = [&](const Rule& rule) { return acts_in(rule, queue) && covers(rule, key); };
    const bool needed = may_follow && std::ranges::any_of(rules_.rules, applies);
    if (needed || may_end) hint(queue, key, 0, !needed);
  }

  void note_upload(const std::string& key, UnixMs initiated_ms) {
    if (const auto abort = evaluator_.abort(key, initiated_ms)) hint(DueQueue::uploads, key, abort->due_ms);
  }

  void note_put(const Change& change) {
    // A rename is logged as a copy and keeps the object's age, which the log does not have.
    using Kind = metadata::Cause::Kind;
    const UnixMs since_ms = change.cause.kind == Kind::request || change.cause.kind == Kind::form ? change.time_ms : 0;
    const auto bounds = evaluator_.bounds_after_put(change.key, change.size_bytes, since_ms);
    hint(DueQueue::expiry, change.key, bounds.expiry_ms);
    hint(DueQueue::transition, change.key, bounds.transition_ms);
  }

  void note(const Change& change, bool versioned) {
    using enum Change::Kind;
    switch (change.kind) {
      case upload_created:
        return note_upload(change.key, change.time_ms);
      case upload_completed:
        recheck(DueQueue::uploads, change.key, false, true);
        return note_put(change);
      case put:
        return note_put(change);
      case version_removed:
        recheck(DueQueue::expiry, change.key, versioned, true);
        return recheck(DueQueue::transition, change.key, versioned, true);
      case marker_added:
      case tags_changed:
      case tags_removed:
      case retention_changed:
      case legal_hold_changed:
        recheck(DueQueue::expiry, change.key, true, false);
        [[fallthrough]];
      case transitioned:
      case recalled:
        return recheck(DueQueue::transition, change.key, true, false);
      default:
        return;
    }
  }

  /// Uploads that are created meanwhile are in the log.
  Task<> scan_uploads() {
    bool more = std::ranges::any_of(rules_.rules, [](const Rule& rule) { return acts_in(rule, DueQueue::uploads); });
    metadata::UploadQuery query{.bucket = bucket_};
    while (more) {
      if (run_.stopping()) co_return error(Errc::cancelled);
      CO_TRY_LET(const metadata::UploadPage page, co_await services_.metadata.list_uploads(query));
      for (const metadata::Upload& upload : page.uploads) note_upload(upload.key, upload.initiated_ms);
      CO_TRY(co_await flush(true));
      query.key_marker = page.next_key_marker;
      query.upload_id_marker = page.next_upload_id_marker;
      more = page.truncated;
    }
    co_return Unit{};
  }

  /// A scan can make the index as large as the bucket. On full drives it continues only with keys that are due.
  Task<> flush(bool from_scan) {
    const UnixMs now_ms = run_.context().clock.now_unix_ms();
    while (!pending_.empty()) {
      metadata::AddDueKeys command{.bucket = bucket_};
      while (!pending_.empty() && command.hints.size() < metadata::kDueItemsMax) {
        auto next = pending_.extract(pending_.begin());
        const Pending& pending = next.mapped();
        command.may_wait = command.may_wait || (from_scan && pending.due_ms > now_ms);
        command.hints.push_back(
            {next.key().first, std::move(next.key().second), pending.due_ms, pending.only_existing});
      }
      CO_TRY(co_await services_.metadata.execute(std::move(command)));
    }
    co_return Unit{};
  }

  Services& services_;
  const BucketId bucket_;
  const Rules& rules_;
  const Evaluator evaluator_;
  const jobs::Run& run_;
  std::map<std::pair<DueQueue, std::string>, Pending> pending_;
};

/// A bounded amount of one bucket's work. Returns whether more is left. The rules are read after the consumer: if they
/// have changed in between, the consumer was restarted and cannot be advanced.
Task<bool> index_bucket(Services& services, Consumer consumer, const jobs::Run& run) {
  CO_TRY_LET(const auto stored, co_await read_rules(services.metadata, consumer.bucket));
  if (!stored) co_return false;
  Indexer indexer(services, consumer.bucket, stored->rules, run);
  co_return co_await changelog::follow(services.metadata, consumer, indexer);
}

/// A hidden bucket and one in its first sync are scanned when clients can read them.
Task<bool> is_unavailable(Services& services, const Consumer& consumer) {
  if (!consumer.scanning && !consumer.lost) co_return false;
  const metadata::GetBinding query{consumer.bucket};
  CO_TRY_LET(const auto bound, co_await services.metadata.read(query));
  co_return bound && (bound->binding.sync || bound->binding.role > metadata::Binding::Role::replica);
}

/// One round over the buckets that have work.
Task<jobs::Outcome> index_group(Services& services, FailedQueues& backoff, jobs::Run& run) {
  const Clock& clock = run.context().clock;
  metadata::ListConsumers query{.scope = metadata::group_scope(run.group()),
                                .name_prefix = std::string(metadata::kLifecycleConsumer),
                                .only_with_work = true};
  bool worked = false, more = false;
  jobs::Progress progress;
  for (bool truncated = !services.paused(); truncated && !run.stopping();) {
    CO_TRY_LET(const auto page, co_await services.metadata.read(query));
    truncated = page.truncated;
    for (const metadata::ConsumerStatus& status : page.rows) {
      const Consumer& consumer = status.consumer;
      query.after_bucket = consumer.bucket;
      query.after_name = consumer.name;
      const metadata::BucketQueue queue{consumer.bucket};
      if (run.stopping() || backoff.is_waiting(queue, clock)) continue;
      if ((co_await is_unavailable(services, consumer)).value_or(false)) continue;
      if (consumer.scanning) {
        const auto usage = (co_await services.metadata.usage(consumer.bucket)).value_or(metadata::BucketUsage{});
        progress.done += consumer.scanned_versions;
        progress.total += std::max(consumer.scanned_versions, count_versions(usage));
        run.set_progress(progress);
      }
      const Result<bool> left = co_await index_bucket(services, consumer, run);
      if (left) backoff.succeeded(queue);
      if (!left) co_await backoff.failed(queue, left.error(), clock);
      worked = worked || left.has_value();
      more = more || left.value_or(false);
    }
  }
  if (worked) {
    services.runner->wake(kExpiryJob);
    services.runner->wake(kTransitionJob);
  }
  if (more) co_return jobs::Outcome{jobs::Outcome::Kind::more};
  co_return backoff.outcome(worked, clock);
}

}  // namespace

jobs::Job index_job(Services& services) {
  jobs::Job job = lifecycle_job("lifecycle-index", services.pace);
  job.step = [&services, backoff = FailedQueues(services)](jobs::Run& run) mutable {
    return index_group(services, backoff, run);
  };
  return job;
}

}  // namespace firn::lifecycle
