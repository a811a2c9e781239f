#include "firn/bucket_backup/backups.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <map>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/base/refusal.h"
#include "firn/base/retry.h"
#include "firn/import/report.h"
#include "firn/push/targets.h"
#include "format/point.h"
#include "writer/admission.h"
#include "writer/delivery.h"

namespace firn::bucket_backup {
namespace {

constexpr int kWakeAttemptsMax = 10;

UnixMs wall_clock_ms() { return system_clock_source().now_unix_ms(); }

/// Nothing if the bucket was deleted, or created again since its backup was added.
Task<std::optional<metadata::ConsumerStatus>> find_backup_consumer(metadata::Client& metadata, std::string name) {
  const auto bucket = co_await metadata.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) co_return std::optional<metadata::ConsumerStatus>();
  CO_TRY(bucket);
  co_return co_await metadata::find_consumer(metadata, bucket->id, consumer_name(name));
}

/// The dispatcher sees only consumers with work. This gives an idle one the comparison that is due.
Task<> wake_if_idle(metadata::Client& metadata, const std::string& bucket, const Settings& settings) {
  CO_TRY_LET(auto status, co_await find_backup_consumer(metadata, bucket));
  if (!status || status->consumer.scanning || status->consumer.lost || lag_changes(*status) > 0) co_return Unit{};
  CO_TRY_LET(Progress progress, open_progress(status->consumer, settings, wall_clock_ms()));
  if (!progress.compared_through) co_return Unit{};
  co_return co_await save_progress(metadata, status->consumer, std::move(progress));
}

Task<> change_consumer(metadata::Client& metadata, const metadata::Bucket& bucket,
                       metadata::ConsumerChange::Action action) {
  metadata::ChangeConsumers command{.bucket = bucket.id};
  command.consumers.push_back(
      {.action = action, .name = consumer_name(bucket.name), .scan = true, .holds_bytes = true});
  CO_TRY(co_await metadata.execute(std::move(command)));
  co_return Unit{};
}

Task<> read_progress(metadata::Client& metadata, const Settings& settings, Status& status) {
  CO_TRY_LET(const auto found, co_await find_backup_consumer(metadata, status.bucket));
  if (!found) {
    status.error = "the bucket was deleted. Restore it and add its backup again, or remove the backup";
    co_return Unit{};
  }
  const UnixMs now = wall_clock_ms();
  CO_TRY_LET(const Progress progress, open_progress(found->consumer, settings, now));
  const auto seconds_since = [now](UnixMs time) {
    return time == 0 ? 0 : static_cast<std::uint64_t>(std::max<UnixMs>(now - time, 0) / 1000);
  };
  status.point_ms = progress.point_ms;
  status.lag_seconds = std::max(seconds_since(progress.unsaved_since_ms), lag_seconds(*found));
  status.age_seconds = progress.point_ms == 0 ? status.lag_seconds : seconds_since(progress.point_ms);
  status.is_complete = progress.is_complete && !found->consumer.lost;
  if (progress.compared_through) status.compared_objects = progress.compared_objects;
  status.is_settled = status.is_complete && !progress.compared_through && !progress.wants_point;
  status.skipped = progress.skipped;
  status.first_skipped = progress.first_skipped;
  status.expiry_problem = progress.expiry_problem;
  status.error = progress.error;
  status.failing_since_ms = progress.failing_since_ms;
  co_return Unit{};
}

/// They are exported only while this object lives.
class AgeGauges {
 public:
  explicit AgeGauges(const std::string& bucket)
      : age_(gauge("age_seconds", "Age of the newest point.", bucket)),
        lag_(gauge("lag_seconds", "Age of the oldest change that no point has.", bucket)) {}
  ~AgeGauges() {
    age_.unset();
    lag_.unset();
  }
  AgeGauges(const AgeGauges&) = delete;
  AgeGauges& operator=(const AgeGauges&) = delete;

  void set(const Status& status) {
    age_.set(status.age_seconds);
    lag_.set(status.lag_seconds);
  }

 private:
  static Gauge& gauge(const std::string& name, const std::string& help, const std::string& bucket) {
    return metrics().gauge("firn_bucket_backup_" + name, help, MetricLabels(1, {"bucket", bucket}));
  }

  Gauge &age_, &lag_;
};

}  // namespace

struct Backups::State {
  State(Runtime& given_runtime, objects::Store& given_store, const jobs::Brake& given_brake)
      : runtime(given_runtime),
        store(given_store),
        brake(given_brake),
        dispatcher(runtime.io(0), store.metadata(), {runtime, store, brake, steps}) {}

  Task<jobs::Outcome> wake_idle_backups() {
    CO_TRY_LET(const auto entries, co_await kRegistry.list(store.metadata()));
    for (const metadata::Entry& entry : entries) {
      const auto settings = kRegistry.decode<Settings>(entry);
      if (!settings) continue;  // The health list has it.
      const Result<> woken = co_await wake_if_idle(store.metadata(), entry.key, *settings);
      if (woken.code() != Errc::revision_mismatch) CO_TRY(woken);
    }
    co_return jobs::Outcome{};
  }

  Runtime& runtime;
  objects::Store& store;
  const jobs::Brake& brake;
  Budget steps{BackupDelivery::kStepsAtOnce};
  changelog::Dispatcher<BackupDelivery> dispatcher;
  std::map<std::string, AgeGauges> gauges;
};

Backups::Backups(Runtime& runtime, objects::Store& store, const jobs::Brake& brake)
    : state_(std::make_unique<State>(runtime, store, brake)) {}

Backups::~Backups() = default;

void Backups::start(jobs::Runner& runner) {
  runner.add(state_->dispatcher.job("bucket-backup"));
  runner.add({.name = "bucket-backup-checks",
              .scope = jobs::Scope::cluster_leader,
              .interval = std::chrono::minutes(1),
              .step = [state = state_.get()](jobs::Run&) { return state->wake_idle_backups(); },
              .fenced = false});
}

void Backups::stop() { wait_on(state_->runtime.io(0), state_->dispatcher.stop()); }

Task<std::vector<std::string>> Backups::add(std::string name, Settings settings, bool replaces) {
  metadata::Client& metadata = state_->store.metadata();
  CO_TRY(normalize(settings));
  CO_TRY(co_await check_level(metadata));
  CO_TRY_LET(const metadata::Bucket bucket, co_await state_->store.find_bucket(name));
  CO_TRY_LET(const metadata::Entry entry, co_await kRegistry.prepare_write(metadata, name, true));
  const Settings former = kRegistry.decode<Settings>(entry).value_or({});
  const bool is_same_target =
      former.target.url == settings.target.url && former.target.bucket == settings.target.bucket;
  if (!former.target.url.empty() && !is_same_target && !replaces) {
    co_return denial(fmt::format("The bucket has a backup at {}/{}. To change the target, add --replace.",
                                 former.target.url, former.target.bucket));
  }
  CO_TRY_LET(const auto consumer, co_await find_backup_consumer(metadata, name));
  // A bucket that was created again is another one, and must not replace the backup unasked.
  const bool is_resumed = is_same_target && consumer && !replaces;
  settings.id = is_resumed ? former.id : random_uuid();
  settings.generation = former.generation + 1;
  const auto warnings = co_await admit_target(state_->store, bucket, settings, is_resumed, replaces);
  if (!warnings) co_return denial(importing::describe(warnings.error()));
  CO_TRY(co_await kRegistry.write(metadata, entry, metadata::encode_value(settings)));
  CO_TRY(co_await change_consumer(metadata, bucket, metadata::ConsumerChange::Action::add));
  const auto wake = [&] { return wake_if_idle(metadata, name, settings); };
  CO_TRY(co_await retry_on_conflict(kWakeAttemptsMax, wake));
  log::info("stored the backup of bucket {}", name);
  co_return warnings;
}

Task<> Backups::remove(std::string name) {
  metadata::Client& metadata = state_->store.metadata();
  CO_TRY(co_await kRegistry.read(metadata, name));
  const auto bucket = co_await metadata.find_bucket(name);
  if (bucket.code() != Errc::no_such_bucket) {
    CO_TRY(bucket);
    CO_TRY(co_await change_consumer(metadata, *bucket, metadata::ConsumerChange::Action::remove));
  }
  CO_TRY(co_await kRegistry.remove(metadata, name));
  log::info("removed the backup of bucket {}", name);
  co_return Unit{};
}

Task<Settings> Backups::find(std::string bucket) {
  CO_TRY_LET(const metadata::Entry entry, co_await kRegistry.read(state_->store.metadata(), std::move(bucket)));
  co_return kRegistry.decode<Settings>(entry);
}

Task<std::vector<Status>> Backups::list() {
  CO_TRY_LET(const auto entries, co_await kRegistry.list(state_->store.metadata()));
  std::vector<Status> all;
  for (const metadata::Entry& entry : entries) {
    Status status{.bucket = entry.key};
    if (const auto settings = kRegistry.decode<Settings>(entry)) {
      status.settings = *settings;
      CO_TRY(co_await read_progress(state_->store.metadata(), *settings, status));
      if (state_->brake.is_paused()) status.error = "it waits until the deletion pause ends";
    } else {
      status.error = importing::describe(settings.error());
    }
    all.push_back(std::move(status));
  }
  std::erase_if(state_->gauges,
                [&all](const auto& each) { return !std::ranges::binary_search(all, each.first, {}, &Status::bucket); });
  for (const Status& status : all) state_->gauges.try_emplace(status.bucket, status.bucket).first->second.set(status);
  co_return all;
}

Task<std::vector<ListedPoint>> Backups::list_points(push::Target target) {
  CO_TRY(push::Targets::normalize(target));
  push::Destination destination(co_await boost::asio::this_coro::executor, std::move(target), push::kProbeTimeout);
  Archive archive(destination.s3());
  co_return co_await bucket_backup::list_points(archive);
}

}  // namespace firn::bucket_backup
