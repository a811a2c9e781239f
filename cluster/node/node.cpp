#include "firn/node/node.h"

#include <algorithm>
#include <utility>

#include "drives/drive_conditions.h"
#include "drives/drive_indexes.h"
#include "drives/missing_drives.h"
#include "drives/start_space.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/refusal.h"
#include "firn/base/wait_on.h"
#include "firn/cluster/map/until_led.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/node/background_jobs.h"
#include "firn/node/controller.h"
#include "firn/node/drives/metadata_copies.h"
#include "firn/node/offline/recovery.h"
#include "firn/node/packing.h"
#include "firn/node/planned_stop.h"
#include "firn/node/startup.h"
#include "map_startup.h"
#include "metadata_options.h"
#include "numbers/number_files.h"
#include "offline/restore_mark.h"
#include "peers.h"
#include "rebalance.h"

namespace firn::server {
namespace {

/// The configuration entry with a single machine's gateway id.
constexpr std::string_view kGatewayEntry = "gateway";

/// A full drive is sampled, reported, closed and announced within this time.
constexpr std::chrono::seconds kDriveClosingWait{5};

/// A node whose metadata has no space rejects all uploads. Clients should use the others, unless those are full too.
bool is_full_alone(const NodeServices& node) {
  const auto is_short = [](const metadata::Node* group) { return group->status().short_of_space; };
  if (std::ranges::none_of(node.metadata_node.groups(), is_short)) return false;
  const std::set<DriveIndex> closed = node.drives.closed();
  return is_minority(closed.size(), drives_in(*node.volumes.map())) &&
         std::ranges::any_of(closed, [&node](DriveIndex drive) { return node.drives.find(drive) != nullptr; });
}

/// Locks the drives, and finishes or rejects what an offline command has left on them.
Result<> resolve_offline_changes(Changeover& changeover, const NodeOptions& options) {
  if (auto locked = changeover.lock(); !locked) return locked;
  const RestoreMark restoring(options.drives);
  if (auto complete = restoring.refuse(); !complete) return complete;
  if (const auto removed = restoring.remove(); !removed) log::warn("{}", removed.error().detail);
  const auto state = changeover.state();
  if (options.cluster) return state == Changeover::State::decided ? changeover.finish() : Result<>();
  if (state == Changeover::State::none) return changeover.discard();
  return refusal(
      "`firn metadata become-cluster` has converted these drives to a cluster node: start it with --nodes, or revert "
      "by the same command with --undo");
}

bool assigns_numbers(const NodeOptions& options) { return options.cluster && options.cluster->cluster.assigns_numbers; }

/// Before the metadata opens: drives with metadata but no number would be taken for the node at their position.
Result<> record_own_number(const Cluster* cluster, const NodeOptions& options, const DrivePlan& plan) {
  if (!assigns_numbers(options) || !plan.first_start) return {};
  Numbering numbering = cluster->numbering();
  numbering.cluster = plan.cluster;
  for (const auto& place : plan.places) {
    if (place.action != DrivePlan::Action::open) continue;
    if (auto written = write_numbering(place.path, numbering); !written) return written;
  }
  return {};
}

metadata::Node::Options metadata_options(const DrivePlan& plan, const NodeOptions& node) {
  auto options = node.cluster ? node_metadata(plan) : machine_metadata(plan);
  options.block_cache_bytes = node.metadata_cache_bytes;
  options.memtable_bytes = node.memtable_bytes;
  options.background_jobs = node.metadata_jobs;
  std::erase_if(options.drives, [&plan](const auto& drive) {
    return std::ranges::find(plan.places, drive.index, &DrivePlan::Place::index)->action != DrivePlan::Action::open;
  });
  return options;
}

/// The drive was marked out while the node runs.
boost::asio::awaitable<void> fence_lost_drive(const NodeServices& node, DriveIndex index) {
  const auto drive = node.drives.find(index);
  if (drive) drive->fence(error(Errc::drive_out, "marked out in the cluster map"));
  // The metadata tier detects stalled copies by itself: if all stall at once, it waits for one.
  if (drive && drive->may_recover()) co_return;
  const auto* const place = node.local_drives.find_place(index);
  if (place == nullptr || !place->added) node.metadata_node.drive_failed(index);
}

/// This node's identity towards the metadata tier, which is kept across restarts.
Task<Uuid> gateway_id(const NodeServices& node) {
  const std::string entry = node.cluster ? gateway_entry(node.cluster->own()) : std::string(kGatewayEntry);
  auto stored = co_await node.metadata.find_config(entry);
  if (!stored && stored.error().code != Errc::not_found) co_return std::move(stored).error();
  Uuid id = random_uuid();
  if (stored) {
    if (!parse(*stored, id)) co_return error(Errc::corrupt, "the stored gateway id is invalid");
  } else {
    CO_TRY(co_await node.metadata.put_config(entry, to_string(id)));
  }
  co_return id;
}

/// A cluster node without enough of its metadata drives can get a new copy from the others.
Error with_advice_for_a_node(Error failure) {
  if (failure.code != Errc::durability_unavailable) return failure;
  failure.detail +=
      ". Check that --drives and --metadata-drives list all drives of this node. If drives are lost and the other "
      "nodes serve, mount empty ones in their place, move 'meta' aside on all other drives of this node, and start it "
      "again";
  return failure;
}

}  // namespace

Node::Node(Runtime& runtime, NodeOptions options)
    : runtime_(runtime),
      options_(std::move(options)),
      state_(runtime, options_.stopping),
      cluster_(options_.cluster ? std::make_unique<Cluster>(runtime, *options_.cluster) : nullptr),
      changeover_(options_.drives),
      events_(runtime, drives_, cluster_.get()),
      local_drives_({.runtime = runtime, .options = options_, .state = state_, .table = drives_, .events = events_}) {}

Node::~Node() = default;

Result<> Node::open() {
  auto opened = open_in_order();
  if (!opened) close();
  return opened;
}

Result<> Node::open_in_order() {
  auto& io = runtime_.io(0);
  if (auto done = local_drives_.open_disk(); !done) return done;
  if (cluster_) {
    if (auto done = cluster_->listen(); !done) return done;
  }
  if (auto done = resolve_offline_changes(changeover_, options_); !done) return done;
  auto prepare = cluster_ ? local_drives_.prepare_node(*cluster_, changeover_) : local_drives_.prepare_machine();
  if (auto done = wait_on(io, std::move(prepare)); !done) return done;
  mark_drives(local_drives_.plan(), options_.literal_settings);
  if (auto done = record_own_number(cluster_.get(), options_, local_drives_.plan()); !done) return done;
  if (auto done = open_drives_and_metadata(); !done) return done;
  changeover_.unlock();
  opened_metadata_ = metadata_.get();
  const auto mark = RecoveryFiles(options_.drives).read_mark();
  state_.set_keeps_orphans(mark && mark->has_recovered());
  state_.set_keeps_freed(mark && mark->keeps_freed());
  make_services();
  if (peers_) {
    if (auto done = peers_->share_drives(); !done) return done;
  }
  auto pending = wait_on(io, start_map(*services_));
  if (!pending) return std::move(pending).error();
  return wait_on(io, start_background(*std::move(pending)));
}

/// Both at once, because each may have to scan its latest writes.
Result<> Node::open_drives_and_metadata() {
  const DrivePlan plan = local_drives_.plan();  // A copy: opening the drives changes it.
  const bool full = release_reserves_for_start(plan, cluster_ ? plan.places.size() - 1 : plan.shape.parity);
  auto opening = begin_on(runtime_.io(0), local_drives_.open_all());
  if (full) opening.wait();
  auto options = metadata_options(plan, options_);
  options.is_preferred = [this](DriveIndex drive) { return drives_.is_for_metadata(drive); };
  auto metadata = cluster_ ? metadata::Node::open_cluster(runtime_, cluster_->node_options(std::move(options)),
                                                          events_.metadata_events())
                           : metadata::Node::open(runtime_, std::move(options), events_.metadata_events());
  auto drives = opening.get();
  if (metadata) metadata_ = std::move(*metadata);
  if (!drives) return drives;  // This error comes first, as it names directories.
  if (!metadata_) return cluster_ ? with_advice_for_a_node(metadata.error()) : metadata.error();
  for (const auto& place : plan.places) {
    const bool failed = place.action == DrivePlan::Action::open && !drives_.find(place.index);
    if (failed && !place.added) metadata_->drive_failed(place.index);
  }
  return {};
}

void Node::make_services() {
  volumes_ = volume::Client::make(
      runtime_,
      {.admission_bytes_max = options_.write_memory_bytes,
       .read_bytes_max = options_.read_memory_bytes,
       .closing_wait = cluster_ ? kDriveClosingWait : std::chrono::seconds(0)},
      {.drive_failed = [this](DriveIndex drive, const Error& why) { events_.drive_failed(drive, why); },
       .record_damaged = [this](const volume::DamagedRecord& record) { events_.record_damaged(record); }});
  const WatchedVolumes* watched = nullptr;
  if (cluster_) {
    auto watching = std::make_unique<WatchedVolumes>(std::move(volumes_));
    watched = watching.get();
    volumes_ = std::move(watching);
  }
  for (const auto& [index, drive] : drives_.local()) volumes_->connect(index, drive);
  keeper_ = std::make_unique<MapKeeper>(
      MapKeeper::Parts{.runtime = runtime_,
                       .metadata = metadata_->client(),
                       .volumes = *volumes_,
                       .drive = [this](DriveIndex drive) { return drives_.find(drive); },
                       .drive_lost = [this](DriveIndex drive) { return fence_lost_drive(*services_, drive); }});
  services_.emplace(NodeServices{.runtime = runtime_,
                                 .options = options_,
                                 .state = state_,
                                 .events = events_,
                                 .drives = drives_,
                                 .local_drives = local_drives_,
                                 .metadata_node = *metadata_,
                                 .metadata = metadata_->client(),
                                 .volumes = *volumes_,
                                 .keeper = *keeper_,
                                 .cluster = cluster_.get()});
  if (watched) peers_ = std::make_unique<Peers>(*services_, *watched);
}

void Node::make_reconciler() {
  reconciler_ = std::make_unique<Reconciler>(
      Reconciler::Parts{.runtime = runtime_,
                        .metadata = metadata_->client(),
                        .volumes = *volumes_,
                        .keeper = *keeper_,
                        .find = [this](DriveIndex drive) { return drives_.find_service(drive); },
                        .lease = [this](metadata::GroupId group) { return store_->first_open_lease(group); },
                        .leads = [this] { return metadata_->is_leader(); },
                        .node_timeout = options_.rebuild_after,
                        .recover_packs =
                            [this](Reconciler::Drives drives, std::function<bool()> stopping) {
                              return recover_packs(*services_, *store_, std::move(drives), std::move(stopping));
                            }});
}

/// Idempotent.
Task<> Node::start_store() {
  CO_TRY_LET(const Uuid id, co_await gateway_id(*services_));
  if (store_) store_->stop();  // Left from an earlier attempt.
  store_ = std::make_unique<objects::Store>(
      metadata_->client(), *volumes_,
      objects::Store::Options{
          .gateway = id, .body_cache_bytes = options_.body_cache_bytes, .opaque_etags = options_.opaque_etags});
  CO_TRY(co_await store_->start());
  SetEpoch highest;
  for (const auto& [index, drive] : drives_.local()) highest = std::max(highest, drive->stats().highest_epoch);
  CO_TRY(co_await reconciler_->open(highest));
  co_return co_await sweep_recovered_records(metadata_->client(), drives_.local());
}

Task<> Node::start_background(PendingDrives pending) {
  const NodeServices& node = *services_;
  make_reconciler();
  CO_TRY(co_await until_led<Unit>([this] { return start_store(); }, [this] { return !cluster_ || state_.closing(); }));
  jobs_ = std::make_unique<BackgroundJobs>(node, *store_);
  drive_changes_ = std::make_unique<DriveChanges>(node, *jobs_);
  if (cluster_) {
    controller_ = std::make_unique<Controller>(Controller::Parts{.node = node,
                                                                 .peers = *peers_,
                                                                 .store = *store_,
                                                                 .reconciler = *reconciler_,
                                                                 .jobs = *jobs_,
                                                                 .drive_changes = *drive_changes_});
    peers_->set_serving(store_.get());
    jobs_->start(*reconciler_, &controller_->leadership());
    controller_->start();
    state_.spawn(watch_metadata_drives(node, *drive_changes_));
    if (assigns_numbers(options_)) state_.spawn(keep_number_files(node));
  } else {
    jobs_->start(*reconciler_, nullptr);
    reconciler_->start_polling();
    state_.spawn(rebalance_machine(node, *jobs_, *reconciler_));
  }
  for (const auto drive : pending.replaced) drive_changes_->finish_replacement(drive);
  state_.spawn(watch_missing_drives(node, *drive_changes_, std::move(pending.assigned)));
  state_.spawn(watch_drive_conditions(node));
  state_.spawn(watch_drive_indexes(node, *drive_changes_, jobs_->repair()));
  co_return Unit{};
}

void Node::await_turn(std::chrono::seconds limit) {
  state_.enter(StopPhase::awaiting_turn);
  wait_on(runtime_.io(0), server::await_turn(*services_, limit));
}

void Node::leave() {
  if (!peers_ || !peers_->serving()) return;
  state_.enter(StopPhase::closing);
  wait_on(runtime_.io(0), controller_->depart());
}

void Node::close() {
  opened_metadata_ = nullptr;
  state_.begin_close();
  if (store_) store_->stop();
  if (metadata_) metadata_->expect_stop();  // Otherwise background work would wait for a leader that is gone too.
  wait_on(runtime_.io(0), stop_background());
  if (cluster_) wait_on(runtime_.io(0), cluster_->shards().stop());
  if (metadata_) metadata_->stop();
  if (cluster_) cluster_->stop();
  wait_on(runtime_.io(0), local_drives_.close_all());
}

boost::asio::awaitable<void> Node::stop_background() {
  if (peers_) peers_->set_serving(nullptr);
  if (controller_) co_await controller_->stop();
  if (reconciler_) co_await reconciler_->stop();
  co_await state_.gate().close();
  if (jobs_) co_await jobs_->stop();
  events_.set_keeper(nullptr);
  if (keeper_) co_await keeper_->stop();
}

/// A cluster's node can read while every group has a leader. A node that is cut off soon knows of none.
bool Node::ready() const {
  if (!serving_.load() || state_.departing() || state_.closing() || events_.metadata_failed()) return false;
  if (!cluster_) return true;
  return std::ranges::all_of(metadata_->groups(), [](const auto* group) { return group->leader().value != 0; }) &&
         !is_full_alone(*services_);
}

const Clock& Node::agreed_clock() const {
  if (cluster_) return cluster_->heartbeats().clocks();
  return system_clock_source();
}

bool Node::write_quorum() const {
  if (events_.metadata_failed()) return false;
  const auto map = volumes_->map();
  return std::ranges::any_of(map->sets, [&](const auto& entry) {
    return entry.second.open && volume::write_quorum(*map, entry.second).reachable();
  });
}

}  // namespace firn::server
