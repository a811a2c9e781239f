#include "firn/push/pusher.h"

#include <chrono>
#include <memory>
#include <string>

#include "firn/base/metrics.h"
#include "firn/base/wait_on.h"
#include "firn/changelog/dispatcher.h"
#include "firn/push/targets.h"
#include "round.h"

namespace firn::push {
namespace {

Counter& counter(const std::string& name, const std::string& help, const std::string& target) {
  return metrics().counter("firn_bucket_replication_" + name, help, MetricLabels(1, {"target", target}));
}

Gauge& gauge(const std::string& name, const std::string& help, const std::string& target, metadata::GroupId group) {
  const MetricLabels labels{{"target", target}, {"group", std::to_string(group.value)}};
  return metrics().gauge("firn_bucket_replication_" + name, help, labels);
}

/// For a target's buckets in one metadata group. They are exported only while this object lives.
struct PushGauges {
  PushGauges(const std::string& target, metadata::GroupId group)
      : changes(gauge("lag_changes", "Bucket changes that are not yet processed for the target.", target, group)),
        seconds(gauge("lag_seconds", "Age of the oldest change that is not yet processed.", target, group)),
        failed(gauge("failed_versions", "Versions that were rejected and are being retried.", target, group)),
        stalled(gauge("stalled_buckets", "Buckets whose replication cannot advance.", target, group)) {}
  ~PushGauges() {
    for (Gauge* each : {&changes, &seconds, &failed, &stalled}) each->unset();
  }
  PushGauges(const PushGauges&) = delete;
  PushGauges& operator=(const PushGauges&) = delete;

  void set(const changelog::TargetLag& lag) {
    std::uint64_t failed_versions = 0, stalled_buckets = 0;
    for (const metadata::Consumer* consumer : lag.consumers) {
      const StreamState state = state_of(*consumer).value_or({});
      failed_versions += state.failed;
      if (!state.error.empty() || !lag.has_target) ++stalled_buckets;
    }
    changes.set(lag.changes);
    seconds.set(lag.seconds);
    failed.set(failed_versions);
    stalled.set(stalled_buckets);
  }

  Gauge &changes, &seconds, &failed, &stalled;
};

struct PushCounters {
  explicit PushCounters(const std::string& target)
      : sent_bytes(counter("sent_bytes_total", "Object bytes sent to the target, including retries.", target)),
        sent_versions(counter("sent_versions_total", "Versions and delete markers that the target stored.", target)),
        errors(counter("errors_total", "Attempts that ended early and will be repeated.", target)) {}
  Counter &sent_bytes, &sent_versions, &errors;
};

/// Adapts bucket replication to changelog::Dispatcher.
struct PushDelivery {
  using Target = push::Target;
  using Connection = Destination;
  using Counters = PushCounters;
  using Gauges = PushGauges;
  using Memory = RoundMemory;
  static constexpr const metadata::Registry& kRegistry = kTargetRegistry;
  static constexpr std::string_view kPrefix = kConsumerPrefix;
  static constexpr std::chrono::seconds kPollTimeout{10};

  static auto connect(const boost::asio::any_io_executor& executor, const Target& target) {
    return std::make_shared<Destination>(executor, target, kStallTimeout);
  }

  Task<bool> deliver(const changelog::RoundRequest& request, Destination* destination, Counters& counters,
                     Memory& memory) const {
    if (destination == nullptr) co_return false;
    if (request.target_changed) {
      memory.checked_revision = metadata::kAbsent;
      memory.retry_due = {};
    }
    const Link link{runtime,         store, request.bucket, *destination, counters.sent_bytes, counters.sent_versions,
                    request.stopping};
    co_return co_await run_round(link, request.target, memory);
  }

  static bool note_failure(Counters& counters, Errc code) {
    if (code == Errc::revision_mismatch || code == Errc::cancelled) return false;
    counters.errors.add();
    return true;
  }

  /// A stream that only retries its failed versions does not advance.
  static bool is_advancing(const metadata::ConsumerStatus& status, bool /*after_failure*/) {
    const StreamState state = state_of(status.consumer).value_or({});
    return state.error.empty() && (lag_changes(status) > 0 || state.pass != ScanPass::none);
  }

  Runtime& runtime;
  objects::Store& store;
};

}  // namespace

struct Pusher::State {
  State(Runtime& given, objects::Store& store)
      : runtime(given), targets(store.metadata()), dispatcher(given.io(0), store.metadata(), {given, store}) {}
  Runtime& runtime;
  Targets targets;
  changelog::Dispatcher<PushDelivery> dispatcher;
};

Pusher::Pusher(Runtime& runtime, objects::Store& store) : state_(std::make_unique<State>(runtime, store)) {}

Pusher::~Pusher() = default;

void Pusher::start(jobs::Runner& runner) { runner.add(state_->dispatcher.job("bucket-replication")); }

void Pusher::stop() { wait_on(state_->runtime.io(0), state_->dispatcher.stop()); }

Targets& Pusher::targets() { return state_->targets; }

}  // namespace firn::push
