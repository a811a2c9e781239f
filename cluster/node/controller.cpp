#include "firn/node/controller.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/sleep.h"
#include "firn/cluster/membership/departure.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/maintenance/kept_packs.h"
#include "firn/node/background_jobs.h"
#include "firn/node/drives/drive_changes.h"
#include "firn/node/numbers/assignment.h"
#include "firn/placement/map_lookup.h"
#include "group_members.h"
#include "peers.h"
#include "rebalance.h"

namespace firn::server {
namespace {

/// The leader polls twice a second and marks the drives out in one commit, unless several nodes stop at once.
constexpr std::chrono::milliseconds kDrivesOutTimeout{2'000};
constexpr std::chrono::milliseconds kDrivesOutPause{10};
constexpr std::chrono::milliseconds kWritesPause{50};
/// A transfer of leadership takes milliseconds. After this time without a leader, nobody will mark the drives out.
constexpr std::chrono::milliseconds kLeaderlessTimeout{500};

/// The leader sweeps orphans only below the lowest lease that any node has open.
boost::asio::awaitable<void> renew_leases(objects::Store& store) {
  (void)co_await store.renew_leases();  // The next poll retries.
}

}  // namespace

Controller::Controller(Parts parts)
    : parts_(parts),
      node_(parts.node),
      leadership_(leadership_parts()),
      moves_(shard_moves_parts()),
      mover_(mover_parts(node_), mover_options(node_.options)),
      groups_(std::make_unique<GroupMembers>(node_)) {}

Controller::~Controller() = default;

Leadership::Parts Controller::leadership_parts() {
  return {.runtime = node_.runtime,
          .keeper = node_.keeper,
          .roster = [this] { return node_.cluster->roster().nodes(); },
          .after_look = [this] { return poll_as_leader(); },
          .always = [this] { return poll_as_member(); },
          .leads = [this] { return node_.metadata_node.is_leader(); },
          .closing = [this] { return node_.state.closing(); },
          .hellos = [this] { return parts_.peers.heartbeats(); },
          .gone = [this] { return node_.cluster->shards().gone_peers(); },
          .begin_maintenance = [this] { return begin_leading(); },
          .end_maintenance = [this] { return end_leading(); }};
}

ShardMoves::Parts Controller::shard_moves_parts() {
  return {.runtime = node_.runtime,
          .metadata = node_.metadata,
          .keeper = node_.keeper,
          .maintenance = [this] { return parts_.jobs.collection(); },
          .serves = [this](NodeId node) { return leadership_.serves(node); },
          .find = [this](DriveIndex drive) { return node_.drives.find_service(drive); },
          .patience = {.node = node_.options.rebuild_after}};
}

void Controller::start() {
  node_.events.set_leadership(&leadership_);
  mover_.start();
  node_.events.set_mover(&mover_);
  node_.cluster->on_new_node([this](NumberRequest request) { return assign_number(node_, std::move(request)); });
  node_.state.spawn(leadership_.run());
}

boost::asio::awaitable<void> Controller::stop() {
  node_.cluster->on_new_node(nullptr);
  node_.events.set_mover(nullptr);
  co_await mover_.stop();
  co_await moves_.stop();
}

objects::Maintenance* Controller::begin_leading() {
  parts_.reconciler.begin();
  parts_.jobs.set_leader(true);
  moves_.begin();
  return parts_.jobs.collection();
}

boost::asio::awaitable<void> Controller::end_leading() {
  parts_.jobs.set_leader(false);
  co_return;
}

boost::asio::awaitable<void> Controller::poll_as_leader() {
  node_.cluster->closed_drives().set(leadership_.closed_drives(), std::chrono::steady_clock::now());
  const auto report = [](const Result<>& done) {
    if (!done) log::warn("cluster controller: {} {}", to_string(done.error().code), done.error().detail);
  };
  if (!node_.metadata_node.map_is_everywhere()) {
    // The previous leader may have stopped in the middle of a map change. Reading the map completes it.
    const auto map = co_await node_.metadata.cluster_map();
    report(map ? Result<>() : map.error());
  }
  report(co_await parts_.reconciler.poll());
  report(co_await admit_joining_nodes());
  if (parts_.reconciler.pending()) co_return;
  // No shard may move to a drive that some nodes cannot read.
  co_await moves_.look(!leadership_.some_are_cut_off(), leadership_.closed_drives());
}

Task<> Controller::admit_joining_nodes() {
  Cluster& cluster = *node_.cluster;
  Reconciler& reconciler = parts_.reconciler;
  const bool recovered = was_recovered(node_.keeper.current());
  // Own drives first: an added drive is distinguishable from a retired one only until others raise the highest index.
  if (recovered) CO_TRY(co_await reconciler.readmit(cluster.heartbeats().hello(cluster.own())));
  for (const auto& hello : cluster.heartbeats().newcomers()) {
    if (recovered && !hello.formatted.empty()) {
      CO_TRY(co_await reconciler.readmit(hello));
      continue;
    }
    if (reconciler.pending()) continue;  // Its drives could get the numbers of drives that have yet to return.
    log::info("admitting node {} ({}:{}) with {} drives", hello.node.value, hello.host, hello.port, hello.drive_count);
    CO_TRY(co_await node_.keeper.change([&hello](MapChange& change) {
      change.add_node({.node = hello.node, .host = hello.host, .port = hello.port}, hello.drive_count);
    }));
  }
  co_return Unit{};
}

boost::asio::awaitable<void> Controller::poll_as_member() {
  metadata::GroupId id;
  for (const auto* const group : node_.metadata_node.groups()) {
    parts_.jobs.runner().set_group_leader(id, group->is_leader());
    ++id.value;
  }
  parts_.drive_changes.release_retired();
  // Not awaited: it takes seconds while a group has no leader, and this node may be the next one.
  node_.state.spawn(renew_leases(parts_.store));
  co_await groups_->poll();
}

Task<> Controller::drain(Leaving leaving, bool undo) { return server::drain(node_.keeper, std::move(leaving), undo); }

Task<> Controller::retire(Leaving leaving) {
  const Roster& roster = node_.cluster->roster();
  if (leaving.node && roster.retired(*leaving.node)) co_return denial("The node is already retired.");
  if (leaving.node) {
    const auto address = roster.find(*leaving.node);
    if (!address) co_return denial("There is no such node.");
    leaving.host = address->host;
    leaving.port = address->port;
  }
  CO_TRY(co_await check_reconciled(node_));
  const auto up = co_await parts_.peers.heartbeats();
  if (!leaving.node) CO_TRY(check_metadata_stays(up, leaving.drives));
  leaving.is_dead = leaving.node && std::ranges::find(up, *leaving.node, &Hello::node) == up.end();
  const auto is_online = [this](DriveIndex drive) { return is_in(node_.keeper.current(), drive); };
  if (leaving.node ? !leaving.is_dead : std::ranges::any_of(leaving.drives, is_online)) {
    CO_TRY_LET(const bool kept, co_await objects::packs_are_kept(node_.metadata));
    if (kept)
      co_return denial("Its drives may hold packed objects that are not recovered yet. Run firn jobs to see why.");
  }
  co_return co_await server::retire(node_.metadata, node_.keeper, std::move(leaving));
}

boost::asio::awaitable<void> Controller::depart() {
  const auto transferred = co_await node_.metadata_node.transfer_leadership(NodeId{});
  if (!transferred) log::warn("cannot transfer leadership before stopping: {}", transferred.error().detail);
  co_await await_writes();
  node_.state.enter(StopPhase::leaving);
  co_await await_drives_out();
}

boost::asio::awaitable<void> Controller::await_writes() {
  auto now = std::chrono::steady_clock::now();
  Departure departure(node_.cluster->own(), now);
  for (auto led = now; now < led + kLeaderlessTimeout; now = std::chrono::steady_clock::now()) {
    const auto heartbeats = co_await parts_.peers.heartbeats();
    if (departure.may_leave(node_.keeper.current(), heartbeats, std::chrono::steady_clock::now())) co_return;
    co_await async_sleep(kWritesPause);
    if (node_.metadata_node.leader().value != 0) led = std::chrono::steady_clock::now();
  }
}

boost::asio::awaitable<void> Controller::await_drives_out() {
  auto now = std::chrono::steady_clock::now();
  const auto end = now + kDrivesOutTimeout;
  auto led = now;
  while (has_drives_in(node_.keeper.current(), node_.cluster->own()) && now < end && now < led + kLeaderlessTimeout) {
    co_await async_sleep(kDrivesOutPause);
    now = std::chrono::steady_clock::now();
    if (node_.metadata_node.leader().value != 0) led = now;
  }
}

}  // namespace firn::server
