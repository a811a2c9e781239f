#include "node.h"

#include <boost/asio/co_spawn.hpp>

#include "firn/cluster/membership/departure.h"
#include "firn/cluster/rebalance/leaving.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/placement/map_lookup.h"

namespace firn::simulation {
namespace {

using namespace std::chrono_literals;

/// The heartbeat deadline that Cluster uses. A live node responds within milliseconds.
constexpr auto kHelloDeadline = 1s;
/// Small, so that bodies of a few KB are extents.
constexpr std::uint64_t kInlineBytesMax = 300;
/// Few, so that leases are rotated within a run.
constexpr std::uint64_t kExtentsPerLease = 12;
/// Short, for the same reason, and so that orphans need not be waited for.
constexpr auto kLeaseAgeMax = 1min;
constexpr auto kLateAppendMax = 10s;

/// As the Controller has them.
constexpr auto kLookPause = 50ms;
constexpr auto kOutPatience = 2s;

/// The grace period for readers of deleted data.
constexpr auto kGrace = 5s;

/// So that some drives return before anything is freed without them, and some after.
constexpr auto kRemovalPatience = 8s;

/// Chosen so that some drives return before they are declared lost, and some after.
constexpr auto kAbsencePatience = 5s;
constexpr auto kFailurePatience = 3s;

/// How long a reconciliation waits for nodes that the restored map does not know.
constexpr auto kReturnTimeout = 1min;

/// One of its starts finds a node in another of the zones.
constexpr std::uint32_t kZones = 3;
constexpr std::uint64_t kStartElsewhere = 2;

Uuid gateway_of(NodeId node) {
  Uuid id;
  id.bytes[0] = 0x6A;
  id.bytes[15] = static_cast<std::uint8_t>(node.value);
  return id;
}

}  // namespace

Node::Node(const Ground& ground, NodeId id, std::uint64_t start)
    : ground_(ground),
      id_(id),
      start_(start),
      log_({.group = ground.log,
            .network = ground.network,
            .node = id,
            .start = start,
            .executor = ground.runtime.io(0).get_executor(),
            .map_changed = [this](const Map& map) { map_changed(map); }}),
      client_(log_, ground.log, (std::uint64_t{id.value} << 48) | (start << 32) | 1),
      roster_(std::vector<config::Config::Node>(ground.log.nodes(), {.host = "simulated"})) {}

Node::~Node() = default;

void Node::spawn(boost::asio::awaitable<void> work) {
  ++under_way_;
  boost::asio::co_spawn(ground_.runtime.io(0), std::move(work), [this](std::exception_ptr thrown) {
    --under_way_;
    if (thrown) std::rethrow_exception(thrown);
  });
}

void Node::map_changed(const Map& map) {
  if (serving_) {
    keeper_->note(map);
    repair_->poke();
  }
  if (!ground_.moves) return;
  roster_.learn(map);
  if (mover_ && alive()) mover_->poke();
}

void Node::connect(DriveIndex drive) {
  auto& place = ground_.drives[drive.value];
  services_[drive] = std::make_shared<DriveLink>(DriveLink::Parts{
      .network = ground_.network, .drive = *place.drive, .owner = place.owner, .asker = id_, .alive = log_.alive()});
  volumes_->connect(drive, services_[drive]);
}

bool Node::owns(DriveIndex drive) const {
  return drive.value < ground_.drives.size() && ground_.drives[drive.value].owner == id_;
}

Task<> Node::open(const std::function<Map()>& first_map) {
  spawn(log_.follow());
  volumes_ = std::make_unique<server::WatchedVolumes>(volume::Client::make(
      ground_.runtime, {},
      {.drive_failed =
           [this](DriveIndex drive, const Error& why) {
             if (serving_ && owns(drive)) keeper_->put_out(drive, why);
           },
       .record_damaged = [this](const volume::DamagedRecord& record) { record_damaged(record); }}));
  for (auto& place : ground_.drives) {
    const DriveIndex index = place.drive->index();
    connect(index);
    if (place.owner != id_) continue;
    const auto recovered =
        place.drive->open({.removing = ground_.removing, .fenced = [this](DriveIndex drive, const Error& why) {
                             if (serving_) keeper_->put_out(drive, why);
                           }});
    if (recovered) recovered_[index] = *recovered;
  }
  co_return co_await settle_map(first_map);
}

boost::asio::awaitable<void> Node::drive_lost(DriveIndex drive) {
  // The next process of the node may have it open.
  if (owns(drive) && alive()) ground_.drives[drive.value].drive->fence(error(Errc::drive_out, "put out"));
  co_return;
}

Task<> Node::settle_map(const std::function<Map()>& first_map) {
  auto map = co_await client_.cluster_map();
  if (map.code() == Errc::not_found) {
    const Map first = first_map();
    CO_TRY(co_await client_.put_cluster_map(first));
    map = first;
  }
  if (!map) co_return map.error();
  std::map<DriveIndex, Uuid> own;
  for (const auto& place : ground_.drives) {
    if (place.owner == id_) own[place.drive->index()] = place.drive->uuid();
  }
  CO_TRY_LET(const auto replacements, co_await server::note_replacements(client_, *map, own));
  owing_.insert(replacements.begin(), replacements.end());
  keeper_ = std::make_unique<server::MapKeeper>(
      server::MapKeeper::Parts{.runtime = ground_.runtime,
                               .metadata = client_,
                               .volumes = *volumes_,
                               .drive = [this](DriveIndex drive) { return owns(drive) ? services_[drive] : nullptr; },
                               .drive_lost = [this](DriveIndex drive) { return drive_lost(drive); }});
  CO_TRY(co_await keeper_->start(*map, [](server::MapChange&) {}));
  store_ = std::make_unique<objects::Store>(client_, *volumes_,
                                            objects::Store::Options{.gateway = gateway_of(id_),
                                                                    .inline_bytes_max = kInlineBytesMax,
                                                                    .extents_per_lease = kExtentsPerLease,
                                                                    .lease_age_max = kLeaseAgeMax,
                                                                    .late_append_max = kLateAppendMax});
  CO_TRY(co_await note_gateway());
  CO_TRY(co_await store_->start());
  for (const auto& [drive, from] : recovered_) {
    CO_TRY(co_await objects::sweep_again_from(client_, drive, from));
    if (!alive()) co_return error(Errc::cancelled, "killed");
    ground_.drives[drive.value].drive->recovery_noted();
  }
  CO_TRY(co_await settle_replacements(replacements));
  // Picks up map changes made after the read, but before the MapKeeper received notifications.
  CO_TRY_LET(Map newest, co_await client_.cluster_map());
  if (!alive()) co_return error(Errc::cancelled, "killed");
  map_changed(newest);
  keeper_->note(std::move(newest));
  start_moves();
  leadership_ = make_leadership();
  start_jobs();
  serving_ = true;
  spawn(leadership_->run());
  spawn(watch_peers());
  co_return Unit{};
}

/// Simulates the shard links: the drives of an unreachable node are absent.
boost::asio::awaitable<void> Node::watch_peers() {
  while (alive()) {
    std::set<NodeId> unreached;
    for (const auto& place : ground_.drives) {
      const bool reached = ground_.network.connected(id_, place.owner) && ground_.network.connected(place.owner, id_);
      if (!reached) unreached.insert(place.owner);
      if (reached != unreached_.contains(place.owner)) continue;
      const DriveIndex drive = place.drive->index();
      volumes_->connect(drive, reached ? services_[drive] : nullptr);
    }
    unreached_ = std::move(unreached);
    co_await sleep(kWatchPause);
  }
}

std::unique_ptr<server::Leadership> Node::make_leadership() {
  server::Leadership::Parts parts{.runtime = ground_.runtime,
                                  .keeper = *keeper_,
                                  .roster = [this] { return roster_.nodes(); },
                                  .always = [this] { return tend_leases(); },
                                  .leads = [this] { return alive() && ground_.log.leads(id_); },
                                  .closing = [this] { return !alive(); },
                                  .hellos = [this] { return ask_all(); },
                                  .gone = {},
                                  .begin_maintenance = [this] { return begin_maintenance(); },
                                  .end_maintenance = [this] { return end_maintenance(); }};
  if (ground_.moves) parts.after_look = [this] { return grow(); };
  return std::make_unique<server::Leadership>(std::move(parts));
}

boost::asio::awaitable<void> Node::tend_leases() {
  spawn(renew_leases());
  co_return;
}

boost::asio::awaitable<void> Node::renew_leases() { (void)co_await store_->renew_leases(); }

boost::asio::awaitable<void> Node::grow() {
  if (server::was_recovered(keeper_->current())) co_await reconcile();
  if (!reconciler_->pending()) co_await moves_->look(!leadership_->some_are_cut_off());
}

/// Every running node offers its drives, as a node that joins without metadata does. Failures are retried next time.
boost::asio::awaitable<void> Node::reconcile() {
  (void)co_await reconciler_->poll();
  for (Node* const peer : peers_()) {
    if (peer == nullptr || !peer->serving()) continue;
    server::Hello offer = peer->hello();
    offer.formatted = std::exchange(offer.drives, {});
    offer.host = "node-" + std::to_string(offer.node.value);
    (void)co_await reconciler_->readmit(std::move(offer));
  }
}

/// Retiring the node uses this entry to close its leases.
Task<> Node::note_gateway() {
  if (!ground_.moves) co_return Unit{};
  const auto noted = co_await client_.find_config(server::gateway_entry(id_));
  if (noted.code() != Errc::not_found) co_return noted ? Result<>() : Result<>(noted.error());
  co_return co_await client_.put_config(server::gateway_entry(id_), to_string(gateway_of(id_)));
}

void Node::start_moves() {
  if (!ground_.moves) return;
  const auto own = [this](DriveIndex drive) { return owns(drive) ? services_[drive] : nullptr; };
  mover_ = std::make_unique<server::Mover>(
      server::Mover::Parts{.runtime = ground_.runtime,
                           .metadata = client_,
                           .keeper = *keeper_,
                           .own = own,
                           .remove_left = [this](DriveIndex drive, std::vector<volume::RecordKey> keys,
                                                 SetEpoch until) { return remove_left(drive, std::move(keys), until); },
                           .find = [this](DriveIndex drive) { return services_[drive]; }},
      server::Mover::Options{.grace = kGrace});
  mover_->start();
  reconciler_ = std::make_unique<server::Reconciler>(
      server::Reconciler::Parts{.runtime = ground_.runtime,
                                .metadata = client_,
                                .volumes = *volumes_,
                                .keeper = *keeper_,
                                .find = [this](DriveIndex drive) { return services_[drive]; },
                                .lease = [this](metadata::GroupId) { return store_->first_open_lease(); },
                                .leads = [this] { return alive() && maintains_; },
                                .node_timeout = kReturnTimeout});
  moves_ = std::make_unique<server::ShardMoves>(
      server::ShardMoves::Parts{.runtime = ground_.runtime,
                                .metadata = client_,
                                .keeper = *keeper_,
                                .maintenance = [this] { return maintains_ ? maintenance_.get() : nullptr; },
                                .serves = [this](NodeId node) { return leadership_->serves(node); },
                                .find = [this](DriveIndex drive) { return services_[drive]; },
                                .patience = {.node = kAbsencePatience, .drive = kFailurePatience}});
}

Task<> Node::remove_left(DriveIndex drive, std::vector<volume::RecordKey> keys, SetEpoch until) {
  if (!alive()) co_return error(Errc::cancelled, "killed");
  co_return co_await ground_.drives[drive.value].drive->remove_left(std::move(keys), until);
}

Task<> Node::settle_replacements(std::vector<DriveIndex> replacements) {
  if (replacements.empty()) co_return Unit{};
  CO_TRY(co_await keeper_->change([&](server::MapChange& change) {
    for (const auto drive : replacements) change.replace(drive, ground_.drives[drive.value].drive->uuid());
  }));
  for (const auto drive : replacements) spawn(settle_replacement(drive));
  co_return Unit{};
}

boost::asio::awaitable<void> Node::settle_replacement(DriveIndex drive) {
  while (alive()) {
    const auto settled = co_await server::settle_replacement(client_, drive);
    if (settled) {
      owing_.erase(drive);
      co_return;
    }
    co_await sleep(1s);
  }
}

server::Hello Node::hello() const {
  server::Hello hello;
  hello.node = id_;
  hello.state = server::node_state(serving(), stop_phase_);
  hello.unreached.assign(unreached_.begin(), unreached_.end());
  if (ground_.zones) hello.zone = std::to_string((id_.value + (start_ == kStartElsewhere ? 1 : 0)) % kZones);
  hello.repairing_bytes_per_second = 0;
  if (volumes_) hello.writes_since = volumes_->oldest_write();
  if (serving()) hello.first_open_lease = store_->first_open_lease();
  for (const auto& place : ground_.drives) {
    if (place.owner != id_) continue;
    const bool well = place.drive->is_open() && !place.drive->fenced() && !owing_.contains(place.drive->index());
    hello.drives.push_back({place.drive->index(), place.drive->uuid(), well, place.capacity_bytes});
  }
  return hello;
}

boost::asio::awaitable<std::vector<server::Hello>> Node::ask_all() {
  // Sequential, unlike the real code. It only matters that a response may be stale when it is used.
  std::vector<server::Hello> hellos{hello()};
  bool silent = false;
  for (Node* const peer : peers_()) {
    if (peer == nullptr || peer == this) continue;
    const NodeId node = peer->id();
    const bool asked = co_await ground_.network.carry(id_, node);
    std::optional<server::Hello> said;
    for (Node* const now : peers_()) {
      if (asked && now != nullptr && now->id() == node && now->alive()) said = now->hello();
    }
    const bool heard = said && co_await ground_.network.carry(node, id_);
    if (heard) hellos.push_back(*std::move(said));
    silent |= !heard;
  }
  if (silent) co_await sleep(kHelloDeadline);
  co_return hellos;
}

objects::MaintenanceContext Node::maintenance_context() {
  return {.runtime = ground_.runtime,
          .metadata = client_,
          .volumes = *volumes_,
          .clock = system_clock_source(),
          .drive = [this](DriveIndex drive) { return services_[drive]; },
          .first_open_lease = [this](metadata::GroupId) { return leadership_->first_open_lease(); },
          .repairs =
              [this](DriveIndex drive) {
                return owns(drive) || leadership_->repairs_for(server::owner_of(keeper_->current(), drive));
              }};
}

void Node::start_jobs() {
  const jobs::Context services{.runtime = ground_.runtime,
                               .metadata = client_,
                               .volumes = *volumes_,
                               .store = *store_,
                               .clock = system_clock_source()};
  jobs_ = std::make_unique<jobs::Runner>(services, metrics_);
  repair_ = objects::Repair::make(maintenance_context(), {}, *jobs_);
  auto context = reconciler_ ? server::paused_by(*reconciler_, maintenance_context()) : maintenance_context();
  maintenance_ = objects::Maintenance::make(std::move(context),
                                            {.reclaim_grace = kGrace, .absence_patience = kRemovalPatience}, *jobs_);
  for (const auto& job : {repair_->job(), maintenance_->reclaim_job(), maintenance_->sweep_job()}) jobs_->add(job);
  jobs_->start();
}

objects::Maintenance* Node::begin_maintenance() {
  if (reconciler_) reconciler_->begin();
  jobs_->set_cluster_leader(true);
  maintains_ = true;
  if (moves_) moves_->begin();
  return maintenance_.get();
}

boost::asio::awaitable<void> Node::end_maintenance() {
  maintains_ = false;
  jobs_->set_cluster_leader(false);
  co_return;
}

void Node::record_damaged(const volume::DamagedRecord& record) {
  if (serving_) repair_->report(record);
}

boost::asio::awaitable<void> Node::leave() {
  begin_to_leave();
  server::Departure departure(id_, std::chrono::steady_clock::now());
  while (alive()) {
    const auto hellos = co_await ask_all();
    if (!alive() || departure.may_leave(keeper_->current(), hellos, std::chrono::steady_clock::now())) break;
    co_await sleep(kLookPause);
  }
  stop_phase_ = server::StopPhase::leaving;
  const auto end = std::chrono::steady_clock::now() + kOutPatience;
  const auto waits = [&] { return alive() && server::has_drives_in(keeper_->current(), id_); };
  while (waits() && std::chrono::steady_clock::now() < end) co_await sleep(kLookPause);
}

void Node::kill() {
  serving_ = false;
  log_.kill();
  ground_.network.set_up(id_, false);
  if (mover_) spawn(mover_->stop());
}

boost::asio::awaitable<void> Node::bury() {
  if (store_) store_->stop();
  if (jobs_) co_await jobs_->stop();
  maintains_ = false;
  if (moves_) co_await moves_->stop();
  if (reconciler_) co_await reconciler_->stop();
  if (keeper_) co_await keeper_->stop();
  while (under_way_ > 0 || log_.under_way() > 0) co_await sleep(200ms);
}

}  // namespace firn::simulation
