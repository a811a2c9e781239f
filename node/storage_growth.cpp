// What Storage does when its cluster grows, shrinks, or moves shards.
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/cluster/rebalance/leaders.h"
#include "firn/cluster/rebalance/voters.h"
#include "firn/node/storage.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// A recovered map knows neither which drive numbers are free nor which drives are empty.
Task<> check_reconciled(metadata::Client& metadata, const metadata::MapRecord& map) {
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(metadata, map));
  if (state == Reconciliation::done) co_return Unit{};
  co_return denial("The metadata is not reconciled with the drives yet; firn status shows what that waits for.");
}

}  // namespace

void Storage::start_mover() {
  moves_ = std::make_unique<ShardMoves>(
      ShardMoves::Parts{.runtime = runtime_,
                        .metadata = metadata(),
                        .keeper = *keeper_,
                        .maintenance = [this] { return maintenance_.get(); },
                        .serves = [this](NodeId node) { return leadership_->serves(node); },
                        .find = [this](DriveIndex drive) { return find_service(drive); },
                        .patience = {.node = options_.rebuild_after}});
  mover_ = std::make_unique<Mover>(
      Mover::Parts{.runtime = runtime_,
                   .metadata = metadata(),
                   .keeper = *keeper_,
                   .own = [this](DriveIndex drive) { return find_drive(drive); },
                   .remove_left = [this](DriveIndex drive, std::vector<volume::RecordKey> keys,
                                         SetEpoch until) { return remove_left(drive, std::move(keys), until); },
                   .find = [this](DriveIndex drive) { return find_service(drive); }},
      Mover::Options{.bytes_per_second = options_.move_bytes_per_second, .grace = options_.reclaim_grace});
  mover_->start();
  moving_ = mover_.get();
}

Task<> Storage::remove_left(DriveIndex index, std::vector<volume::RecordKey> keys, SetEpoch until) {
  const auto drive = find_drive(index);
  if (!drive) co_return error(Errc::drive_out, "absent");
  co_return co_await drive->remove_left(std::move(keys), until);
}

/// One look of the node that leads.
boost::asio::awaitable<void> Storage::grow() {
  const auto tell = [](const Result<>& done) {
    if (!done) log::warn("the cluster's growth: {} {}", to_string(done.error().code), done.error().detail);
  };
  if (!node_->map_is_everywhere()) {
    // The leader before this one may have ended amid a change of it.
    const auto map = co_await metadata().cluster_map();
    tell(map ? Result<>() : map.error());
  }
  tell(co_await reconciler_->poll());
  tell(co_await admit_newcomers());
  if (reconciler_->pending()) co_return;
  co_await moves_->look(!leadership_->some_are_cut_off());  // No drive receives what some nodes could not read.
}

Task<> Storage::admit_newcomers() {
  const bool recovered = was_recovered(keeper_->current());
  // Its own drives first: until others raise the highest number, an added drive can be told from a retired one.
  if (recovered) CO_TRY(co_await reconciler_->readmit(cluster_->hello(cluster_->own())));
  for (const auto& hello : cluster_->newcomers()) {
    if (recovered && !hello.formatted.empty()) {
      CO_TRY(co_await reconciler_->readmit(hello));
      continue;
    }
    if (reconciler_->pending()) continue;  // Its drives could get the numbers of drives that have yet to return.
    log::info("node {} ({}:{}) is let in, with {} drives", hello.node.value, hello.host, hello.port, hello.drive_count);
    CO_TRY(co_await keeper_->change([&hello](MapChange& change) {
      change.add_node({.node = hello.node, .host = hello.host, .port = hello.port}, hello.drive_count);
    }));
  }
  co_return Unit{};
}

/// What every node does, whoever leads.
boost::asio::awaitable<void> Storage::tend_node() {
  close_retired_drives();
  // Not awaited: where a group has no leader it takes seconds, and this node may be the next to lead.
  if (background_.enter()) boost::asio::co_spawn(runtime_.io(0), renew_leases(), boost::asio::detached);
  co_await tend_groups();
}

/// The leader looks for orphans up to the lowest lease that any node has open.
boost::asio::awaitable<void> Storage::renew_leases() {
  const Gate::Pass pass(background_);
  (void)co_await store_->renew_leases();  // Tried again with the next look.
}

/// What the cluster has dropped is let go of, and may be unmounted.
void Storage::close_retired_drives() {
  if (taking_a_drive_) return;  // Perhaps one of them.
  const auto& map = keeper_->current();
  const auto self = std::ranges::find(map.nodes, cluster_->own(), &metadata::NodeRecord::node);
  if (self != map.nodes.end() && self->retired) return;  // It ends, with all it has.
  std::vector<DrivePlan::Place> dropped;
  for (const auto& place : plan_.places) {
    if (was_retired(map, place.index)) dropped.push_back(place);
  }
  for (const auto& place : dropped) {
    if (!place.added && !node_->retire_drive(place.index)) continue;  // Another has to take log and state first.
    if (!background_.enter()) return;
    std::erase_if(plan_.places, [&place](const auto& each) { return each.index == place.index; });
    // Not awaited: a drive that hangs must not keep this node from what it leads.
    boost::asio::co_spawn(runtime_.io(0), close_retired_drive(place), boost::asio::detached);
  }
}

boost::asio::awaitable<void> Storage::close_retired_drive(DrivePlan::Place place) {
  const Gate::Pass pass(background_);
  co_await close_drive(place.index);
  log::info("{} is retired, and let go of: {}", spelled(place.index), place.path.string());
}

/// Who votes in the metadata groups that this node leads, and who leads them.
boost::asio::awaitable<void> Storage::tend_groups() {
  for (auto* const group : node_->groups()) {
    if (!group->is_leader()) continue;
    const auto dropped = co_await drop_retired(*group);
    if (!dropped) log::warn("a retired node can't leave the metadata yet: {}", dropped.error().detail);
    const auto spread = co_await spread_voters(*group);
    if (!spread) log::warn("who votes on metadata is not spread over the zones yet: {}", spread.error().detail);
  }
  const auto handed = co_await spread_leaders();
  if (!handed) log::warn("a metadata group could not be handed over: {}", handed.error().detail);
}

/// A retired node has no voice any more. One that voted is first replaced.
Task<> Storage::drop_retired(metadata::Node& group) {
  const auto members = group.members();
  for (const auto& member : members) {
    if (!cluster_->roster().retired(member.node) || member.node == cluster_->own()) continue;
    const auto heir = std::ranges::find_if(members, [this](const auto& other) {
      return !other.voter && other.recently_heard && !cluster_->roster().retired(other.node);
    });
    if (member.voter && heir != members.end()) {
      CO_TRY(co_await group.change_members(metadata::Node::MemberChange::make_voter, heir->node));
    }
    CO_TRY(co_await group.change_members(metadata::Node::MemberChange::remove, member.node));
    log::info("node {} has left the metadata", member.node.value);
  }
  co_return Unit{};
}

Task<> Storage::spread_voters(metadata::Node& group) {
  const auto zone = [this](NodeId node) { return zone_of(keeper_->current(), node); };
  const auto exchange = next_voter_exchange(group.members(), cluster_->own(), zone);
  if (!exchange) co_return Unit{};
  log::info("node {} votes on metadata in place of node {}, so that any zone may go", exchange->begins.value,
            exchange->ends.value);
  CO_TRY(co_await group.change_members(metadata::Node::MemberChange::make_voter, exchange->begins));
  co_return co_await group.change_members(metadata::Node::MemberChange::make_learner, exchange->ends);
}

/// All nodes look; only the one that leads the group in question does anything.
Task<> Storage::spread_leaders() {
  const auto groups = node_->groups();
  if (groups.size() == 1) co_return Unit{};
  std::vector<GroupLeadership> leaderships;
  for (const auto* const group : groups) leaderships.push_back(leadership_of(*group));
  const bool steady = !stopping_.load() && all_nodes_stay(keeper_->current());
  const auto next = leader_spread_.look(std::move(leaderships), steady, std::chrono::steady_clock::now());
  if (!next || next->from != cluster_->own()) co_return Unit{};
  metadata::Node& group = *groups[next->group];
  if (!follows_closely(group.members(), next->to)) co_return Unit{};
  log::info("metadata group {} goes to node {}, which leads fewer", next->group, next->to.value);
  co_return co_await group.transfer_leadership(next->to);
}

Task<> Storage::drain(Leaving leaving, bool undo) {
  if (!cluster_) co_return denial("Only drives of a cluster can be drained.");
  co_return co_await server::drain(*keeper_, std::move(leaving), undo);
}

Task<> Storage::retire(Leaving leaving) {
  if (!cluster_) co_return denial("Only drives of a cluster can be retired.");
  if (leaving.node && cluster_->roster().retired(*leaving.node)) co_return denial("The node is retired already.");
  if (leaving.node && !cluster_->roster().find(*leaving.node)) co_return denial("There is no such node.");
  CO_TRY(co_await check_reconciled(metadata(), keeper_->current()));
  const auto living = co_await cluster_hellos();
  if (!leaving.node) CO_TRY(check_metadata_stays(living, leaving.drives));
  leaving.is_dead = leaving.node && std::ranges::find(living, *leaving.node, &Hello::node) == living.end();
  co_return co_await server::retire(metadata(), *keeper_, std::move(leaving));
}

/// Another directory of this machine becomes a drive.
Task<> Storage::add_drive(std::filesystem::path directory) {
  if (!cluster_) co_return denial("Only a cluster takes more drives.");
  CO_TRY(co_await check_reconciled(metadata(), keeper_->current()));
  if (taking_a_drive_) co_return client_error(Errc::conditional_request_conflict, "another drive is being taken");
  if (!background_.enter()) co_return error(Errc::cancelled, "stopping");
  const Gate::Pass pass(background_);
  directory = config::absolute_directory(directory.native());
  std::vector<std::filesystem::path> directories;
  for (const auto& place : plan_.places) {
    if (place.path != directory) {
      if (!place.path.empty()) directories.push_back(place.path);
      continue;
    }
    if (!place.added || find_drive(place.index)) co_return denial(directory.string() + " is a drive already");
    co_return co_await take_drive(place.index, {});  // The cluster has its number since an earlier try, which failed.
  }
  directories.push_back(directory);
  const auto found = co_await look_at_drives(runtime_, *disk_, directories);
  const FoundDirectory& here = found.back();
  if (here.failure) co_return denial(directory.string() + ": " + here.failure->detail);
  if (here.unmounted) co_return denial(directory.string() + " is empty and not mounted as the other drives are");
  if (!is_empty(here)) co_return denial(directory.string() + " is not an empty directory");
  taking_a_drive_ = true;
  auto added = co_await open_added_drive(std::move(directory));
  taking_a_drive_ = false;
  co_return added;
}

Task<> Storage::open_added_drive(std::filesystem::path directory) {
  const NodeId own = cluster_->own();
  std::optional<DriveIndex> index;
  CO_TRY(co_await keeper_->change([&](MapChange& change) { index = change.add_drive(own); }));
  DrivePlan::Place place{
      .index = *index, .action = DrivePlan::Action::format, .path = std::move(directory), .added = true};
  plan_.places.push_back(place);
  log::info("{} is added: {}", spelled(*index), place.path.string());
  co_return co_await open_drive(std::move(place));
}

}  // namespace firn::server
