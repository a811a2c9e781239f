#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "firn/base/metrics.h"
#include "firn/bucket_backup/settings.h"
#include "firn/changelog/dispatcher.h"
#include "firn/jobs/brake.h"
#include "firn/push/upload.h"
#include "writer/progress.h"
#include "writer/step.h"

namespace firn::bucket_backup {

/// Adapts backups to changelog::Dispatcher. The name of a target is that of its source bucket.
struct BackupDelivery {
  using SteadyClock = std::chrono::steady_clock;
  using Target = Settings;

  struct Connection : push::Destination {
    Connection(const boost::asio::any_io_executor& executor, const Settings& given)
        : Destination(executor, given.target, push::kStallTimeout), settings(given) {}
    const Settings settings;
  };

  struct Counters {
    explicit Counters(const std::string& bucket)
        : sent_bytes(counter("sent_bytes_total", "Bytes sent to the target, with the index and retries.", bucket)),
          sent_versions(counter("sent_versions_total", "Objects and delete markers that the target stored.", bucket)),
          errors(counter("errors_total", "Steps that ended early and will be repeated.", bucket)) {}
    static Counter& counter(const std::string& name, const std::string& help, const std::string& bucket) {
      return metrics().counter("firn_bucket_backup_" + name, help, MetricLabels(1, {"bucket", bucket}));
    }
    Counter &sent_bytes, &sent_versions, &errors;
  };

  /// Every node exports the gauges, also while a bucket has no backlog: see Backups::list.
  struct Gauges {
    Gauges(const std::string& /*bucket*/, metadata::GroupId /*group*/) {}
    void set(const changelog::TargetLag& /*lag*/) {}
  };

  struct Memory {
    SteadyClock::time_point due;
  };

  static constexpr const metadata::Registry& kRegistry = bucket_backup::kRegistry;
  static constexpr std::string_view kPrefix = kConsumerPrefix;
  static constexpr std::chrono::seconds kPollTimeout{10};
  /// Bounds the memory of a node.
  static constexpr std::int64_t kStepsAtOnce = 4;

  static auto connect(const boost::asio::any_io_executor& executor, const Settings& settings) {
    return std::make_shared<Connection>(executor, settings);
  }

  Task<bool> deliver(const changelog::RoundRequest& request, Connection* connection, Counters& counters,
                     Memory& memory) const {
    if (request.target_changed) memory.due = {};
    if (connection == nullptr || SteadyClock::now() < memory.due) co_return false;
    // A store that was restored or copied has an older state. That must not become the newest point unasked.
    if (brake.stops()) co_return false;
    const Budget::Share turn = co_await steps.acquire(1);
    if (request.stopping()) co_return Errc::cancelled;
    const push::Link link{
        runtime, store, request.bucket, *connection, counters.sent_bytes, counters.sent_versions, request.stopping};
    CO_TRY_LET(const std::chrono::milliseconds pause, co_await run_step(link, request.target, connection->settings));
    memory.due = SteadyClock::now() + pause;
    co_return false;  // The next poll tells whether the bucket still has work.
  }

  static bool note_failure(Counters& counters, Errc code) {
    if (code == Errc::revision_mismatch || code == Errc::cancelled) return false;
    counters.errors.add();
    return true;
  }

  /// Changes wait for the next point, so frequent polls would be of no use.
  static bool is_advancing(const metadata::ConsumerStatus& /*status*/, bool /*after_failure*/) { return false; }

  Runtime& runtime;
  objects::Store& store;
  const jobs::Brake& brake;
  Budget& steps;
};

}  // namespace firn::bucket_backup
