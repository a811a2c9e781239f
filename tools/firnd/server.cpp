#include "server.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <thread>
#include <utility>

#include "banner.h"
#include "bucket_services.h"
#include "checked_settings.h"
#include "console_service.h"
#include "drive_room.h"
#include "firn/admin/admin_api.h"
#include "firn/admin/deletion_watch.h"
#include "firn/admin/minio_metrics.h"
#include "firn/admin/startup_api.h"
#include "firn/admin/status_watch.h"
#include "firn/admin/usage_metrics.h"
#include "firn/backup/service.h"
#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/runtime.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/bucket_backup/runs.h"
#include "firn/cluster/map/until_led.h"
#include "firn/gateway/server.h"
#include "firn/iceberg/pins.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/iceberg/rest_service.h"
#include "firn/iceberg/scheduler.h"
#include "firn/iceberg/system_tables.h"
#include "firn/metadata/dialect.h"
#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
#include "firn/node/offline/access.h"
#include "firn/node/offline/recovery.h"
#include "firn/node/packing.h"
#include "firn/node/resources/open_files.h"
#include "firn/node/resources/resource_plan.h"
#include "firn/node/root_credential.h"
#include "firn/node/startup.h"
#include "firn/volume/index_cache.h"
#include "node_health.h"
#include "own_node.h"
#include "part_options.h"
#include "replication_services.h"
#include "security_services.h"
#include "trace_service.h"

namespace firn::server {
namespace {

Result<ResourcePlan> plan_resources(config::Config& config) {
  auto plan = fit_to_limits(config, read_resource_limits());
  if (!plan) return plan;
  for (const auto& note : plan->notes) log::info("{}", note);
  for (const auto& warning : plan->warnings) log::warn("{}", warning);
  if (plan->thread_stack_bytes > 0) set_thread_stack_bytes(plan->thread_stack_bytes);
  Buffer::set_shared_bytes_max(plan->kept_buffer_bytes);
  volume::set_index_cache_bytes(plan->index_cache_bytes);
  return plan;
}

constexpr std::chrono::seconds kHandBackGrace{2}, kLastCommitGrace{5};

/// Whether at least half of the known clocks, including this node's, agree with it as closely as signatures require.
bool clock_is_right(const Cluster* cluster) {
  if (cluster == nullptr) return true;
  const auto others = cluster->heartbeats().clocks().ahead();
  const auto differing = std::ranges::count_if(
      others, [](const auto& other) { return std::chrono::abs(other.second) > std::chrono::minutes(15); });
  return 2 * differing <= std::ssize(others) + 1;
}

class Process final : public Server {
 public:
  Process(config::Config config, OpenFiles files, const ResourcePlan& resources, std::function<bool()> stopping)
      : config_(std::move(config)),
        files_(files),
        resources_(resources),
        stop_requested_(std::move(stopping)),
        runtime_(config_.io_threads, resources.pools),
        node_(runtime_, {.drives = config_.drives,
                         .metadata_drives = config_.metadata_drives,
                         .erasure = config_.erasure,
                         .write_memory_bytes = config_.write_memory_bytes,
                         .metadata_cache_bytes = config_.metadata_cache_bytes,
                         .body_cache_bytes = config_.body_cache_bytes,
                         .read_memory_bytes = resources.read_memory_bytes,
                         .memtable_bytes = resources.memtable_bytes,
                         .metadata_jobs = resources.metadata_jobs,
                         .opaque_etags = config_.opaque_etags,
                         .disk = disk_options(config_, resources),
                         .move_bytes_per_second = config_.move_bytes_per_second,
                         .repair_bytes_per_second = config_.repair_bytes_per_second,
                         .reclaim_grace = config_.reclaim_grace,
                         .scrub_period = config_.scrub_period,
                         .rebuild_after = config_.rebuild_after,
                         .open_segments_max = files_.segments,
                         .cluster = cluster_options(config_, files_, resources),
                         .literal_settings = config_.literal_settings,
                         .stopping = [this] { return !defers_stop_ && stop_requested_(); }}),
        security_(node_, config_),
        health_(node_),
        startup_(node_),
        admin_(node_),
        watch_(node_, metrics()) {}
  ~Process() override { stop(); }

  Result<> open(const config::Services& services, CheckedSettings settings);
  std::uint16_t port() const override { return gateway_->port(); }
  void reopen_access_log() override {
    gateway_->reopen_access_log();
    security_.reopen_audit_log();
  }
  void stop() override;

 private:
  Task<config::Config::Credential> known_root();
  Result<> announce_root(const config::Config::Credential& pair);
  /// In a cluster, repeats the task until there is a leader.
  template <class T>
  Result<T> run_when_led(std::function<Task<T>()> task) {
    return wait_on(runtime_.io(0),
                   until_led<T>(std::move(task), [this] { return !config_.cluster || node_.state().closing(); }));
  }
  Result<> encrypt_by_default();
  void add_event_targets(const std::vector<config::EventTarget>& targets);
  void record_providers();
  void create_buckets(const config::Services& services);
  void start_replication();
  void start_bucket_services();
  void start_packing(std::chrono::seconds age);
  void start_backups(backup::Settings settings);
  void mount_catalog();
  void mount_metrics();
  void mount_admin(bool has_well_known_root);
  void start_serving(std::chrono::seconds stop_wait);
  void say_started();
  void await_stop(boost::asio::awaitable<void> work, std::chrono::seconds grace);

  const config::Config config_;
  const OpenFiles files_;
  const ResourcePlan resources_;
  const std::function<bool()> stop_requested_;
  std::atomic<bool> defers_stop_ = false;  // A signal ends no background work before the node has its turn.
  std::chrono::seconds stop_wait_{0};
  Runtime runtime_;
  Node node_;
  SecurityServices security_;
  NodeHealth health_;
  StartupApi startup_;
  AdminApi admin_;
  StatusWatch watch_;
  config::Config::Credential root_;
  std::string root_file_;
  std::optional<DeletionWatch> deletion_;
  std::optional<BucketServices> buckets_;
  std::optional<ReplicationServices> replication_;
  std::optional<backup::Service> backups_;
  std::optional<iceberg::Pins> pins_;
  std::optional<iceberg::Catalog> catalog_;
  std::optional<iceberg::RestService> catalog_service_;
  std::optional<iceberg::RemoteCatalogs> remotes_;
  std::optional<iceberg::Scheduler> scheduler_;
  std::optional<iceberg::SystemTables> system_tables_;
  std::optional<bucket_backup::Runs> backup_runs_;
  std::optional<TraceService> traces_;
  std::optional<MinioMetricsService> minio_metrics_v2_, minio_metrics_v3_;
  std::optional<UsageMetricsService> usage_metrics_;
  std::optional<ConsoleService> console_;
  std::unique_ptr<gateway::Server> gateway_;
  bool node_open_ = false;
  bool stopped_ = false;
};

Result<> Process::open(const config::Services& services, CheckedSettings settings) {
  runtime_.start();
  gateway::Server::Parts parts{
      .runtime = runtime_, .health = health_, .clock = system_clock_source(), .startup = &startup_};
  if (config_.root) parts.root = {config_.root->user, config_.root->password};
  gateway::Server::Options options = gateway_options(config_, files_);
  options.sandboxes_responses = services.has_console_path;
  auto listening = gateway::Server::listen(parts, std::move(options));
  if (!listening) return std::move(listening).error();
  gateway_ = *std::move(listening);
  if (auto opened = node_.open(); !opened) return opened;
  node_open_ = true;
  if (auto keyed = security_.open_keys(); !keyed) return keyed;
  auto root = run_when_led<config::Config::Credential>([this] { return known_root(); });
  if (!root) return std::move(root).error();
  root_ = *std::move(root);
  TRY_LET(const bool has_well_known_root, check_root_in_use(config_, root_));
  if (config_.encrypt_by_default) TRY(encrypt_by_default());
  add_event_targets(services.event_targets);
  warn_about_coding(config_, node_.services().volumes.map()->coding(), node_.services().volumes.map()->drives.size());
  system_tables_.emplace(runtime_, std::move(settings.system_tables));
  TRY(security_.start(*gateway_, root_, admin_, services, system_tables_->audit_sink()));
  if (settings.traces) traces_.emplace(runtime_, node_.jobs().runner(), *settings.traces, services.tracing.percent);
  record_providers();
  create_buckets(services);
  start_replication();
  start_bucket_services();
  start_packing(services.pack_after);
  start_backups(std::move(settings.backups));
  mount_catalog();
  mount_metrics();
  mount_admin(has_well_known_root);
  gateway_->serve(node_.store(), {root_.user, root_.password, has_well_known_root}, &admin_);
  if (services.console) {
    const ConsoleService::Parts used{node_.store().metadata(), security_.directory(), security_.web_tokens(),
                                     security_.ldap()};
    console_.emplace(*gateway_, used, config_, with_openid_client(*services.console, services.openid));
  }
  start_serving(services.stop_wait);
  return {};
}

void Process::mount_admin(bool has_well_known_root) {
  MountedServices mounted{*remotes_,
                          scheduler_->commands(),
                          buckets_->tiers(),
                          buckets_->mover(),
                          buckets_->lifecycle(),
                          buckets_->notifier(),
                          replication_->sites(),
                          replication_->pusher(),
                          replication_->importer(),
                          *deletion_,
                          &security_.directory(),
                          &security_.keys(),
                          &watch_.traffic(),
                          &config_,
                          &*backups_};
  mounted.system_tables = &*system_tables_;
  mounted.bucket_backups = &replication_->backups();
  mounted.backup_runs = &*backup_runs_;
  mounted.ldap = security_.ldap();
  mounted.has_well_known_root = has_well_known_root;
  mounted.health = &watch_.monitor(mounted);
  admin_.mount(mounted);
}

void Process::start_serving(std::chrono::seconds stop_wait) {
  stop_wait_ = stop_wait;
  defers_stop_ = config_.cluster && stop_wait_.count() > 0;
  if (stop_requested_()) defers_stop_ = false;  // Some background work may have ended already.
  node_.set_serving();
  watch_.start();
  say_started();
}

Task<config::Config::Credential> Process::known_root() {
  if (config_.cluster) return settle_node_root(node_.services().metadata, *config_.root);
  const bool seal = !security_.keys().bucket_keys().default_master_key().empty();
  return settle_root(
      node_.services().metadata, config_.root, [this](const auto& pair) { return announce_root(pair); }, seal);
}

/// Before the pair is stored: on a terminal if somebody watches, else in a file only the owner reads.
Result<> Process::announce_root(const config::Config::Credential& pair) {
  if (isatty(STDOUT_FILENO) == 1) {
    fmt::print("{}", root_announcement(pair));
    std::fflush(stdout);
    return {};
  }
  const auto path = root_file(node_.services().drives.local().begin()->second->directory());
  if (auto written = write_root_file(path, pair); !written) return written;
  root_file_ = path.string();
  return {};
}

/// At feature level 1, every write would fail.
Result<> Process::encrypt_by_default() {
  const auto read_level = [this] { return node_.services().metadata.read(metadata::GetFeatureLevel{}); };
  TRY_LET(const std::uint32_t level, run_when_led<std::uint32_t>(read_level));
  if (level >= 2) {
    node_.store().encrypt_by_default();
  } else {
    log::warn("new objects are not encrypted by default: run `firn raise-level`, and restart the server");
  }
  return {};
}

void Process::add_event_targets(const std::vector<config::EventTarget>& targets) {
  for (const config::EventTarget& target : targets) {
    const auto stored = run_when_led<Unit>([&] { return store_event_target(node_.services().metadata, target); });
    if (stored) continue;
    const Error& failure = stored.error();
    log::error("cannot add the event target {}: {} {}", target.name, to_string(failure.code), failure.message);
  }
}

void Process::record_providers() {
  const auto recorded = run_when_led<Unit>([this] { return security_.directory().record_configured(); });
  if (recorded || recorded.code() == Errc::feature_level_required) return;
  log::warn("cannot end the sessions of removed OpenID Connect providers, if any: {}", recorded.error().detail);
}

/// A failure does not stop the start: a store that is full or degraded still serves reads.
void Process::create_buckets(const config::Services& services) {
  using enum metadata::BucketDialect;
  const auto recorded = run_when_led<Unit>([&] {
    return metadata::record_default_dialect(node_.services().metadata, metadata::parse_dialect(services.bucket_dialect),
                                            services.has_minio_command_line ? minio : aws);
  });
  if (!recorded) log::error("cannot store the dialect of new buckets: {}", to_string(recorded.error().code));
  const auto created =
      run_when_led<Unit>([this] { return create_default_buckets(node_.store(), config_.default_buckets); });
  if (!created)
    log::error("cannot create the default buckets: {} {}", to_string(created.error().code), created.error().detail);
}

/// Before the other jobs start: a former writer must first learn that it is fenced.
void Process::start_replication() {
  deletion_.emplace(node_, config_, [cluster = node_.cluster()] { return clock_is_right(cluster); });
  replication_.emplace(node_, security_.directory(), deletion_->brake(), config_.server_url);
  gateway_->mount(replication_->mount());
  gateway_->connect_sites(replication_->relay());
  replication_->start();
}

void Process::start_bucket_services() {
  // The job repeats this after a failure. A cluster's node must not wait for the leaders of all groups here.
  if (!config_.cluster) (void)wait_on(runtime_.io(0), deletion_->refresh());
  buckets_.emplace(node_, config_, deletion_->brake());
  boost::asio::post(runtime_.io(0), [this] {
    node_.jobs().runner().add(deletion_->job());
    buckets_->add_jobs();
  });
}

void Process::start_packing(std::chrono::seconds age) {
  const jobs::Job job = pack_job(age, [this] { return check_reconciled(node_.services()); });
  boost::asio::post(runtime_.io(0), [this, job] {
    node_.jobs().runner().add(job);
    node_.jobs().runner().add(pack_recovery_job(node_.services()));
  });
}

void Process::start_backups(backup::Settings settings) {
  settings.deletion_stops = [this] { return deletion_ && deletion_->brake().stops(); };
  backups_.emplace(node_.services(), std::move(settings));
  boost::asio::post(runtime_.io(0), [this] { backups_->start(node_.jobs().runner()); });
}

void Process::mount_catalog() {
  pins_.emplace(runtime_, node_.store());
  catalog_.emplace(runtime_, node_.store(), *pins_, config_.metadata_cache_bytes / 2, node_.agreed_clock());
  boost::asio::post(runtime_.io(0), [this] { node_.jobs().runner().add(pins_->job()); });
  catalog_service_.emplace(runtime_, node_.store(), *catalog_, config_.region, config_.server_url);
  gateway_->mount(catalog_service_->mount());
  remotes_.emplace(runtime_, node_.store());
  iceberg::SchedulerOptions options = scheduler_options(config_, resources_, deletion_->brake(), buckets_->mover());
  options.drive_room = [this, last = iceberg::DriveRoom()]() mutable {
    return last = drive_room(node_, watch_.summary(), last);
  };
  scheduler_.emplace(runtime_, node_.store(), *catalog_, *remotes_, std::move(options));
  backup_runs_.emplace(runtime_, node_.store(), *catalog_);
  boost::asio::post(runtime_.io(0), [this] {
    jobs::Runner& runner = node_.jobs().runner();
    scheduler_->start(runner);
    backup_runs_->importer().start(runner);
    system_tables_->start({node_.store(), *catalog_, scheduler_->commands(), deletion_->brake(), runner});
  });
}

void Process::mount_metrics() {
  MinioMetricsService::Options options{.server = fmt::format("{}:{}", config_.listen_host, gateway_->port()),
                                       .metrics_public = config_.metrics_public,
                                       .metrics_token = config_.metrics_token,
                                       .uses_vault = !config_.kms.vault_url.empty()};
  const Cluster* const cluster = node_.cluster();
  if (const auto own = cluster == nullptr ? std::nullopt : cluster->roster().find(cluster->own())) {
    options.server = fmt::format("{}:{}", own->host, own->port);
  }
  gateway_->mount(minio_metrics_v2_.emplace(runtime_, watch_, MinioMetricsService::Version::v2, options).mount());
  gateway_->mount(minio_metrics_v3_.emplace(runtime_, watch_, MinioMetricsService::Version::v3, options).mount());
  gateway_->mount(usage_metrics_.emplace(node_.store(), config_.metrics_token).mount());
}

void Process::say_started() {
  const auto& plan = node_.services().local_drives.plan();
  fmt::print("{}", banner(config_, {.first_start = plan.first_start,
                                    .shape = node_.services().volumes.map()->coding(),
                                    .drives = node_.services().volumes.map()->drives.size(),
                                    .drives_in = drives_in(*node_.services().volumes.map()),
                                    .access_key = root_.user,
                                    .root_file = root_file_,
                                    .port = gateway_->port(),
                                    .console_url = console_ ? console_->url() : std::string()}));
  std::fflush(stdout);
}

/// After `grace`, the work must not wait for a leader that has stopped too.
void Process::await_stop(boost::asio::awaitable<void> work, std::chrono::seconds grace) {
  auto ended = begin_on(runtime_.io(0), std::move(work));
  if (ended.wait_for(grace) != std::future_status::ready) node_.services().metadata_node.expect_stop();
  ended.get();
}

void Process::stop() {
  if (std::exchange(stopped_, true)) return;
  if (defers_stop_ && !node_.state().restarting()) node_.await_turn(stop_wait_);
  defers_stop_ = false;
  if (scheduler_) scheduler_->begin_stop();
  if (catalog_) catalog_->begin_stop();
  if (node_open_) node_.leave();
  node_.state().begin_close();
  if (backups_) boost::asio::post(runtime_.io(0), [this] { backups_->stop(); });
  if (remotes_) remotes_->stop();
  if (replication_) replication_->stop();
  if (backup_runs_) backup_runs_->importer().stop();
  if (gateway_) gateway_->stop(config_.stop_grace);
  if (system_tables_) await_stop(system_tables_->stop(), kLastCommitGrace);
  if (traces_) traces_->stop();
  security_.stop();
  if (buckets_) buckets_->stop();
  if (pins_) (void)wait_on(runtime_.io(0), pins_->stop());
  if (scheduler_) await_stop(scheduler_->stop(), kHandBackGrace);  // Jobs hand their tables back.
  if (node_open_) {
    node_.close();
    // After the drives have stopped: that is what ends a scrub.
    wait_on(runtime_.io(0), admin_.close());
    wait_on(runtime_.io(0), watch_.close());
  }
  runtime_.stop();
  log::info("stopped");
}

}  // namespace

Result<std::unique_ptr<Server>> Server::start(config::Config config, const config::Services& services,
                                              std::function<bool()> stopping) {
  if (config.cluster) {
    if (auto settled = find_own_node(config, gateway_options(config, {}), stopping); !settled)
      return std::move(settled).error();
  }
  const auto& cluster = config.cluster;
  TRY(RecoveryFiles(config.drives)
          .carry_out(cluster ? RestoredNode{{cluster->own}, cluster->metadata_groups} : RestoredNode{}));
  TRY_LET(CheckedSettings settings, check_settings(config, services));
  if (auto prepared = prepare_start(config); !prepared) return std::move(prepared).error();
  const auto resources = plan_resources(config);
  if (!resources) return resources.error();
  const std::uint64_t limit = open_files_limit();
  const auto files = share_open_files(limit, config);
  if (!files) return files.error();
  if (files->connections < config.connections_max) {
    log::info("{} clients may be connected at once, not {}: this process may have {} files open", files->connections,
              config.connections_max, limit);
  }
  auto process = std::make_unique<Process>(std::move(config), *files, *resources, std::move(stopping));
  if (auto opened = process->open(services, std::move(settings)); !opened) return std::move(opened).error();
  return std::unique_ptr<Server>(std::move(process));
}

}  // namespace firn::server
