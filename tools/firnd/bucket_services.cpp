#include "bucket_services.h"

#include <algorithm>

#include "firn/changelog/trim_job.h"
#include "firn/events/targets.h"
#include "firn/iceberg/table_advisor.h"
#include "firn/jobs/brake.h"
#include "firn/jobs/runner.h"
#include "firn/node/background_jobs.h"
#include "firn/node/controller.h"
#include "firn/node/node.h"
#include "firn/objects/store.h"

namespace firn::server {

namespace {

Task<changelog::Space> measure_space(const NodeServices& node) {
  changelog::Space space{.metadata_full = node.metadata_node.status().short_of_space};
  const auto map = node.volumes.map();
  for (const auto& [index, entry] : map->drives) {
    const auto service = node.drives.find_service(index);
    if (!service || !map->is_in(index) || entry.for_metadata) continue;
    const auto usage = co_await service->usage();
    if (!usage) continue;
    const std::uint64_t used = std::min(usage->live_bytes, usage->capacity_bytes);
    space.drives.push_back({.capacity_bytes = usage->capacity_bytes, .free_bytes = usage->capacity_bytes - used});
  }
  co_return space;
}

tiers::MoverOptions mover_options(Node& node, const config::Config& config, jobs::Brake& brake) {
  tiers::MoverOptions options{.day = config.lifecycle_day,
                              .delete_after = config.tier_delete_after,
                              .sweep_period = config.tier_sweep_period,
                              .brake = brake};
  if (config.cluster) options.node = {config.cluster->own};
  if (const Controller* controller = node.controller()) {
    options.reads_since = [controller](metadata::GroupId group) { return controller->leadership().reads_since(group); };
  }
  return options;
}

}  // namespace

BucketServices::BucketServices(Node& node, const config::Config& config, jobs::Brake& brake)
    : node_(node),
      brake_(brake),
      change_log_age_max_(config.change_log_age_max),
      tiers_(node.runtime(), node.store().metadata()),
      mover_(node.runtime(), node.store(), tiers_, mover_options(node, config, brake)),
      advisor_(iceberg::make_table_advisor(node.store(), config.tables.automatic)),
      lifecycle_(node.runtime(), node.store(), mover_, *advisor_, {.day = config.lifecycle_day, .brake = brake}),
      notifier_(node.runtime(), node.store(), config.region) {
  node.store().set_tier_source(&tiers_);
}

void BucketServices::add_jobs() {
  jobs::Runner& runner = node_.jobs().runner();
  runner.add(changelog::trim_job(
      change_log_age_max_, [this] { return measure_space(node_.services()); }, [this] { return brake_.stops(); }));
  mover_.start(runner);
  lifecycle_.start(runner);
  notifier_.start(runner);
}

Task<> store_event_target(metadata::Client& metadata, config::EventTarget given) {
  CO_TRY_LET(const events::Target::Type type, events::parse_type(given.type));
  events::Target target{.type = type,
                        .brokers = given.brokers,
                        .topic = given.topic,
                        .tls = given.tls,
                        .sasl = given.sasl,
                        .user = given.user,
                        .secret = given.secret,
                        .address = given.address,
                        .key = given.key,
                        .format = given.format};
  target.set_url(given.url);
  const auto stored = co_await events::read_target(metadata, given.name);
  if (stored && *stored == target) co_return Unit{};
  const events::Targets::AddOptions options{.replace = true, .connect = false};
  events::Targets targets(metadata);
  const Result<> added = co_await targets.add(given.name, target, options);
  co_return added.code() == Errc::revision_mismatch ? Result<>() : added;  // Another node was first.
}

void BucketServices::stop() {
  notifier_.stop();
  tiers_.stop();
}

}  // namespace firn::server
