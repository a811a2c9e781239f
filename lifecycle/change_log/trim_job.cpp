#include "firn/changelog/trim_job.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/sites.h"
#include "firn/metadata/watch.h"
#include "trim_limits.h"

namespace firn::changelog {
namespace {

using metadata::ChangeLogStatus;
using metadata::TrimChanges;
using std::chrono::milliseconds;

constexpr milliseconds kInterval{5'000};
/// Commands for one bucket in one pass, so that the other buckets get their turn.
constexpr int kCommandsPerBucket = 32;
/// After a long shutdown or pause every backlog is old. Consumers get this long to catch up.
constexpr milliseconds kStartGrace = std::chrono::minutes(5);

/// The sum of one size over the group's logs, and the log with the most of it.
struct Total {
  std::uint64_t bytes = 0, largest_bytes = 0;
  ChangeLogStatus largest;

  void add(const ChangeLogStatus& status, std::uint64_t size_bytes) {
    bytes += size_bytes;
    if (size_bytes <= largest_bytes) return;
    largest_bytes = size_bytes;
    largest = status;
  }
};

/// Only the log tells which changes of such a copy the new writer does not have. It no longer grows.
bool may_have_forked(const metadata::Binding& binding) {
  using Role = metadata::Binding::Role;
  if (binding.role != Role::replica) return binding.role == Role::retired;
  return binding.fence || binding.counterpart != BucketId{} ||
         binding.problem.kind == metadata::Problem::Kind::diverged;
}

/// One step of the job: a pass over the busy logs of one metadata group.
class Pass {
 public:
  /// Consumers are lost if they have not processed a change from before `oldest_allowed_ms`.
  Pass(jobs::Run& run, UnixMs oldest_allowed_ms)
      : run_(run),
        client_(run.context().metadata),
        oldest_allowed_ms_(oldest_allowed_ms),
        labels_{{"group", std::to_string(run.group().value)}},
        losses_(metrics().counter("firn_change_log_consumers_lost_total",
                                  "Consumers of a change log that fell too far behind", labels_)) {}

  Task<jobs::Outcome> run(const MeasureSpace& measure) {
    metadata::ListChangeLogs query{.scope = metadata::group_scope(run_.group())};
    for (bool truncated = true; truncated;) {
      CO_TRY_LET(const auto page, co_await client_.read(query));
      for (const ChangeLogStatus& status : page.rows) {
        if (run_.stopping()) co_return Errc::cancelled;
        const Result<> visited = co_await visit(status);
        if (!visited && visited.code() != Errc::no_such_bucket) co_return visited.error();
        query.after_bucket = status.bucket;
      }
      truncated = page.truncated;
    }
    publish();
    CO_TRY(co_await enforce_sizes(measure));
    using Kind = jobs::Outcome::Kind;
    if (commands_ == 0 && all_.rows + all_.lost_consumers == 0) co_return jobs::Outcome{.quiet = jobs::kQuiet};
    if (commands_ == 0) co_return jobs::Outcome{};
    co_return jobs::Outcome{more_ ? Kind::more : Kind::worked, std::to_string(all_.rows) + " changes remain"};
  }

 private:
  Task<> visit(ChangeLogStatus status) {
    if (is_abandoned(status.oldest_ms) || status.lost_consumers > 0)
      CO_TRY(co_await end_abandoned_watch(status.bucket));
    bool ages = true;
    if (is_too_old(status)) {
      const metadata::GetBinding query{.bucket = status.bucket};
      CO_TRY_LET(const auto bound, co_await client_.read(query));
      ages = !bound || !may_have_forked(bound->binding);
    }
    for (int i = 0; i < kCommandsPerBucket; ++i) {
      const bool expired = ages && is_too_old(status);
      if (!status.trimmable && !expired) break;
      const TrimChanges command{.bucket = status.bucket, .lose_below = expired ? status.slowest + 1 : 0};
      CO_TRY_LET(status, co_await trim(command, "its backlog is older than --change-log-age"));
    }
    all_.rows += status.rows;
    all_.row_bytes += status.row_bytes;
    all_.held_bytes += status.held_bytes;
    all_.lost_consumers += status.lost_consumers;
    if (status.trimmable) {
      // Its size is not yet that of its backlog, so it must not count against any consumer.
      more_ = true;
      co_return Unit{};
    }
    row_bytes_.add(status, status.row_bytes);
    held_bytes_.add(status, status.held_bytes);
    co_return Unit{};
  }

  bool is_abandoned(UnixMs oldest_ms) const {
    return oldest_ms != 0 &&
           run_.context().clock.now_unix_ms() - oldest_ms > milliseconds(metadata::kWatchAbandoned).count();
  }

  Task<> end_abandoned_watch(BucketId bucket) {
    CO_TRY_LET(const auto watch,
               co_await metadata::find_consumer(client_, bucket, std::string(metadata::kWatchConsumer)));
    if (!watch || (!watch->consumer.lost && !is_abandoned(watch->oldest_ms))) co_return Unit{};
    metadata::ChangeConsumers command{.bucket = bucket};
    command.consumers.push_back({.action = metadata::ConsumerChange::Action::remove,
                                 .name = watch->consumer.name,
                                 .expected = watch->consumer.revision});
    const auto removed = co_await client_.execute(command);
    if (!removed && removed.code() != Errc::revision_mismatch) co_return removed.error();
    co_return Unit{};
  }

  bool is_too_old(const ChangeLogStatus& status) const {
    return status.oldest_ms != 0 && status.oldest_ms < oldest_allowed_ms_;
  }

  /// Above a limit, marks the slowest consumer of the largest log lost. The next pass shows whether that was enough.
  Task<> enforce_sizes(const MeasureSpace& measure) {
    if (row_bytes_.bytes <= kBacklogBytesMin && held_bytes_.bytes <= kHeldOnFullMetadataBytes) co_return Unit{};
    CO_TRY_LET(const Space space, co_await measure());
    const TrimLimits limits = trim_limits(space, client_.groups());
    TrimChanges command;
    if (held_bytes_.bytes > limits.held_bytes) {
      command = {.bucket = held_bytes_.largest.bucket, .lose_holders_below = held_bytes_.largest.slowest_holder + 1};
    } else if (row_bytes_.bytes > limits.row_bytes) {
      command = {.bucket = row_bytes_.largest.bucket, .lose_below = row_bytes_.largest.slowest + 1};
    } else {
      co_return Unit{};
    }
    more_ = true;
    CO_TRY(co_await trim(command, "its backlog takes too much space"));
    co_return Unit{};
  }

  Task<ChangeLogStatus> trim(TrimChanges command, const char* why_lost) {
    ++commands_;
    CO_TRY_LET(const metadata::TrimmedChanges trimmed, co_await client_.execute(command));
    losses_.add(trimmed.lost.size());
    for (const std::string& name : trimmed.lost) {
      log::warn("change log of bucket {}: consumer {} is lost because {}", command.bucket.value, name, why_lost);
    }
    co_return trimmed.status;
  }

  void publish() const {
    const auto set = [this](const char* name, const char* help, std::uint64_t value) {
      metrics().gauge(name, help, labels_).set(static_cast<std::int64_t>(value));
    };
    set("firn_change_log_rows", "Changes in the change logs", all_.rows);
    set("firn_change_log_bytes", "Size of the changes in the change logs", all_.row_bytes);
    set("firn_change_log_held_bytes", "Bytes of removed versions that consumers still need", all_.held_bytes);
    set("firn_change_log_lost_consumers", "Lost consumers that have not restarted yet", all_.lost_consumers);
  }

  jobs::Run& run_;
  metadata::Client& client_;
  const UnixMs oldest_allowed_ms_;
  const MetricLabels labels_;
  Counter& losses_;
  ChangeLogStatus all_;
  Total row_bytes_, held_bytes_;
  std::uint64_t commands_ = 0;
  bool more_ = false;
};

/// The job's state in one metadata group.
class Trimmer {
 public:
  Trimmer(milliseconds age_max, MeasureSpace measure, std::function<bool()> paused)
      : age_max_(age_max), measure_(std::move(measure)), paused_(std::move(paused)) {}

  Task<jobs::Outcome> operator()(jobs::Run& run) {
    const Clock& clock = run.context().clock;
    if (run.first() || (paused_ && paused_())) started_ = clock.steady_now();
    const bool in_grace = clock.steady_now() - started_ < std::min(age_max_, kStartGrace);
    Pass pass(run, in_grace ? 0 : clock.now_unix_ms() - age_max_.count());
    co_return co_await pass.run(measure_);
  }

 private:
  milliseconds age_max_;
  MeasureSpace measure_;
  std::function<bool()> paused_;
  std::chrono::steady_clock::time_point started_;
};

}  // namespace

jobs::Job trim_job(std::chrono::seconds age_max, MeasureSpace measure, std::function<bool()> paused) {
  return {.name = "change-log",
          .scope = jobs::Scope::group_leader,
          .interval = std::min(kInterval, milliseconds(age_max) / 2),
          .step = Trimmer(age_max, std::move(measure), std::move(paused)),
          .retry_max = kInterval,
          .fenced = false};
}

}  // namespace firn::changelog
