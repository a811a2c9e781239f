// What Storage does as one node of a cluster.
#include <unistd.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/base/wait_on.h"
#include "firn/cluster/map/until_led.h"
#include "firn/cluster/membership/departure.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/node/drives/node_plan.h"
#include "firn/node/storage.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// The leader looks twice a second, and puts the drives out by one commit; where several nodes stop it does not.
constexpr std::chrono::milliseconds kLeavePatience{2'000};
constexpr std::chrono::milliseconds kLeavePause{10};
constexpr std::chrono::milliseconds kClosePause{50};
/// While leadership goes over nobody leads for some milliseconds; where nobody does for longer, nobody will put them
/// out.
constexpr std::chrono::milliseconds kLeaderlessPatience{500};

}  // namespace

Task<> Storage::prepare_node() {
  const auto found = co_await look_at_drives(runtime_, *disk_, options_.drives);
  CO_TRY_LET(plan_, co_await cluster_->form(found, [this] { return closing(); }));
  // What this node writes from now on the metadata of before would not know.
  CO_TRY(changeover_.end());
  CO_TRY_LET(const auto formatted, co_await format_drives(runtime_, *disk_, plan_));
  for (const auto index : formatted) {
    log::info("{} is new: {}", spelled(index), find_place(index)->path.string());
  }
  co_return Unit{};
}

/// For the others to know, before these drives are served.
boost::asio::awaitable<void> Storage::measure(Drives drives) {
  for (const auto& [index, drive] : drives) {
    const auto space = co_await disk_->space(drive->directory());
    const std::lock_guard lock(drives_mutex_);
    capacities_[index] = space ? space->total_bytes : 0;
  }
}

Result<> Storage::share_drives() {
  wait_on(runtime_.io(0), measure(drives()));
  make_volumes();
  cluster_->on_hello([this](Hello& hello) { say_hello(hello); });
  cluster_->announce();
  return cluster_->share(drives_, {.drive_opened = [this](const volume::RemoteDrive& drive) { connect_drive(drive); },
                                   .peer_changed = [this](const volume::PeerStatus& peer) { peer_changed(peer); }});
}

void Storage::connect_drive(const volume::RemoteDrive& drive) {
  const auto index = drive.service->index();
  if (const auto map = cluster_->map(); map && is_anothers(*map, index, drive.node)) {
    log::warn("node {} offers {}, which is another node's", drive.node.value, spelled(index));
    return;
  }
  {
    const std::lock_guard lock(drives_mutex_);
    remote_drives_.insert_or_assign(index, drive);
  }
  volumes_->connect(index, drive.service);
}

/// Drives of a node that is not reached are absent: writes go to sets without them, if there are such.
void Storage::peer_changed(const volume::PeerStatus& peer) {
  std::map<DriveIndex, volume::RemoteDrive> drives;
  {
    const std::lock_guard lock(drives_mutex_);
    drives = remote_drives_;
  }
  for (const auto& [index, drive] : drives) {
    if (drive.node == peer.node) volumes_->connect(index, peer.reachable ? drive.service : nullptr);
  }
  wake_leadership();
}

/// On any thread.
void Storage::wake_leadership() {
  boost::asio::post(runtime_.io(0), [this] {
    if (leadership_) leadership_->wake();
  });
}

/// On any thread.
void Storage::say_hello(Hello& hello) const {
  hello.serving = serving_.load();
  hello.leaving = leaving_.load();
  hello.closing = stopping_.load();
  hello.history = node_->history();
  hello.writes_since = watched_->oldest_write();
  for (const auto& peer : cluster_->peers()) {
    if (!peer.reachable) hello.unreached.push_back(peer.node);
  }
  if (const auto* mover = moving_.load()) hello.moving_bytes_per_second = mover->progress().bytes_per_second;
  const auto repair = repair_progress();
  hello.repairing_bytes_per_second = repair.bytes_per_second;
  hello.repairs_failing = repair.extents_failing;
  if (hello.serving) {
    hello.first_open_lease = store_->first_open_lease();
    for (metadata::GroupId group{1}; group.value < hello.metadata_groups; ++group.value) {
      hello.other_open_leases.push_back(store_->first_open_lease(group));
    }
    for (metadata::GroupId group; group.value < hello.metadata_groups; ++group.value) {
      hello.reads_since.push_back(store_->reads_since(group));
    }
  }
  const std::lock_guard lock(drives_mutex_);
  for (const auto& [index, drive] : drives_) {
    const auto capacity = capacities_.find(index);
    hello.drives.push_back({.index = index,
                            .uuid = drive->identity().drive,
                            .well = !drive->fenced() && !owing_.contains(index),
                            .capacity_bytes = capacity == capacities_.end() ? 0 : capacity->second,
                            .keeps_metadata = drive->identity().drives != 0});
  }
}

std::shared_ptr<volume::DriveService> Storage::find_service(DriveIndex drive) const {
  const std::lock_guard lock(drives_mutex_);
  if (const auto own = drives_.find(drive); own != drives_.end()) return own->second;
  const auto remote = remote_drives_.find(drive);
  return remote == remote_drives_.end() ? nullptr : remote->second.service;
}

/// On the thread that applies metadata.
void Storage::map_changed(const metadata::MapRecord& map) {
  cluster_->map_is(map);
  if (auto* keeper = fencing_.load()) keeper->note(map);
  if (auto* mover = moving_.load()) mover->poke();
  if (auto* repair = repairing_.load()) repair->poke();
  const auto self = std::ranges::find(map.nodes, cluster_->own(), &metadata::NodeRecord::node);
  if (self != map.nodes.end() && self->retired && !retired_.exchange(true)) {
    log::warn("this node is retired, and ends");
    kill(getpid(), SIGTERM);
  }
}

Task<> Storage::settle_cluster_map() {
  CO_TRY_LET(const auto map, co_await cluster_->await_map(*node_, [this] { return closing(); }));
  for (const auto& recorded : map.drives) {
    const NodeId owner = node_of(recorded.domain);
    if (find_drive(recorded.index) == nullptr || owner == cluster_->own()) continue;
    co_return client_error(Errc::invalid_argument, find_place(recorded.index)->path.string() + " is " +
                                                       spelled(recorded.index) + " of the cluster, which is node " +
                                                       std::to_string(owner.value) + "'s");
  }
  place_the_rest(map);
  CO_TRY(co_await until_led<Unit>(runtime_, [&] { return note_replacements(map); }, [this] { return closing(); }));
  owing_.insert(replacements_.begin(), replacements_.end());
  make_keeper();
  CO_TRY(co_await keeper_->start(map, [](MapChange&) {}));
  fencing_ = keeper_.get();
  if (auto newest = cluster_->map()) keeper_->note(*std::move(newest));  // Changed before the keeper was told.
  if (!replacements_.empty()) {
    CO_TRY(co_await until_led<Unit>(runtime_, [this] { return replace_drives(); }, [this] { return closing(); }));
  }
  for (const auto& [index, drive] : drives()) {
    if (drive->fenced()) keeper_->put_out(index, error(Errc::drive_out, "failed during the start"));
  }
  co_return Unit{};
}

/// Directories that don't say which drive they are stand for those of this node that are not there.
void Storage::place_the_rest(const metadata::MapRecord& map) {
  for (const auto index : drives_of_node(map, cluster_->own())) {
    if (find_place(index) != nullptr) continue;
    if (plan_.unplaced.empty()) {
      log::warn("{} of this node is {}", spelled(index), kNotNamed);
      continue;
    }
    auto place = plan_.unplaced.front();
    plan_.unplaced.erase(plan_.unplaced.begin());
    log::info("{} stands for {}", place.path.string(), spelled(index));
    place.index = index;
    if (place.action == DrivePlan::Action::format) place.why = "empty; taken as its replacement once the node serves";
    place.action = DrivePlan::Action::without;
    plan_.places.push_back(std::move(place));
    placed_late_.push_back(index);
  }
  for (const auto& place : plan_.unplaced) {
    log::warn("{} stands for no drive of this node: leave it out, or have it added by firn add-drive",
              place.path.string());
  }
}

boost::asio::awaitable<bool> Storage::knows_placed(std::vector<DriveIndex> placed) {
  auto found = co_await look_at_drives(runtime_, *disk_, options_.drives);
  std::erase_if(found, [&](const FoundDirectory& directory) {
    return std::ranges::none_of(placed, [&](auto index) {
      const auto* place = find_place(index);  // None once it is retired.
      return place != nullptr && place->path == directory.path;
    });
  });
  const auto own = drives_of_node(keeper_->current(), cluster_->own());
  const auto unnamed = std::ranges::count_if(own, [this](auto index) { return find_place(index) == nullptr; });
  co_return plan_.unplaced.empty() && order_is_certain(found, placed.size() + static_cast<std::size_t>(unnamed));
}

/// Their directories hold that drive, an empty one in its place, or none.
boost::asio::awaitable<void> Storage::take_placed() {
  const auto placed = std::exchange(placed_late_, {});
  if (!co_await knows_placed(placed)) {
    log::warn("several drives are missing, and which directory stands for which is not certain: firn replace-drive");
    co_return;
  }
  for (const auto index : placed) {
    const auto taken = co_await until_led<Unit>(
        runtime_, [this, index] { return take_drive(index, {}); }, [this] { return closing(); });
    if (taken) continue;
    warn_of_missing(index, taken.error().detail);
  }
}

Task<> Storage::replace_drives() {
  return keeper_->change([this](MapChange& change) {
    for (const auto index : replacements_) {
      if (const auto drive = find_drive(index)) change.replace(index, drive->identity().drive);
    }
  });
}

/// For as long as this node leads, it does what runs once in a cluster.
boost::asio::awaitable<void> Storage::lead() {
  const Gate::Pass pass(background_);
  co_await leadership_->run();
}

/// A node of a cluster can read as long as somebody leads each group: one that is cut off soon knows nobody who does.
bool Storage::ready() const {
  if (!clients_served_.load() || stopping_.load() || closing() || metadata_failed_.load()) return false;
  return !cluster_ ||
         std::ranges::all_of(node_->groups(), [](const auto* group) { return group->leader().value != 0; });
}

void Storage::make_leadership() {
  leadership_ =
      std::make_unique<Leadership>(Leadership::Parts{.runtime = runtime_,
                                                     .keeper = *keeper_,
                                                     .roster = [this] { return cluster_->roster().nodes(); },
                                                     .after_look = [this] { return grow(); },
                                                     .always = [this] { return tend_node(); },
                                                     .leads = [this] { return node_->is_leader(); },
                                                     .closing = [this] { return closing(); },
                                                     .hellos = [this] { return cluster_hellos(); },
                                                     .gone = [this] { return cluster_->gone_peers(); },
                                                     .begin_maintenance =
                                                         [this] {
                                                           reconciler_->begin();
                                                           start_maintenance();
                                                           moves_->begin();
                                                           return maintenance_.get();
                                                         },
                                                     .end_maintenance = [this] { return end_maintenance(); }});
}

boost::asio::awaitable<std::vector<Hello>> Storage::cluster_hellos() {
  auto answers = co_await cluster_->ask_all();
  std::vector<Hello> hellos;
  hellos.push_back(cluster_->hello(cluster_->own()));
  for (auto& [node, answer] : answers) {
    if (answer && answer->cluster == plan_.cluster) hellos.push_back(*std::move(answer));
  }
  co_return hellos;
}

void Storage::leave() {
  if (!cluster_ || !serving_.load()) return;
  stopping_ = true;
  wait_on(runtime_.io(0), hand_over());
}

boost::asio::awaitable<void> Storage::hand_over() {
  const auto handed = co_await node_->transfer_leadership(NodeId{});
  if (!handed) log::warn("leadership is left to the others: {}", handed.error().detail);
  co_await close_sets();
  leaving_ = true;
  co_await await_out();
}

boost::asio::awaitable<void> Storage::close_sets() {
  auto now = std::chrono::steady_clock::now();
  Departure departure(cluster_->own(), now);
  boost::asio::steady_timer timer(runtime_.io(0));
  for (auto led = now; now < led + kLeaderlessPatience; now = std::chrono::steady_clock::now()) {
    const auto hellos = co_await cluster_hellos();
    if (departure.may_leave(keeper_->current(), hellos, std::chrono::steady_clock::now())) co_return;
    timer.expires_after(kClosePause);
    co_await timer.async_wait(boost::asio::use_awaitable);
    if (node_->leader().value != 0) led = std::chrono::steady_clock::now();
  }
}

boost::asio::awaitable<void> Storage::await_out() {
  auto now = std::chrono::steady_clock::now();
  const auto end = now + kLeavePatience;
  auto led = now;
  boost::asio::steady_timer timer(runtime_.io(0));
  while (has_drives_in(keeper_->current(), cluster_->own()) && now < end && now < led + kLeaderlessPatience) {
    timer.expires_after(kLeavePause);
    co_await timer.async_wait(boost::asio::use_awaitable);
    now = std::chrono::steady_clock::now();
    if (node_->leader().value != 0) led = now;
  }
}

/// Each node rebuilds what its own drives lack.
bool Storage::repairs(DriveIndex drive) const {
  return find_drive(drive) || leadership_->repairs_for(owner_of(keeper_->current(), drive));
}

}  // namespace firn::server
