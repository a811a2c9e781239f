#include "groups/routing_client.h"

#include "sites/commands.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {

/// Partitions the extents by group, omitting those of unknown groups.
template <class Each>
std::vector<std::vector<Each>> by_group(std::vector<Each> all, std::size_t groups) {
  std::vector<std::vector<Each>> shares(groups);
  for (Each& each : all) {
    const GroupId group = group_of(each.extent);
    if (group.value < groups) shares[group.value].push_back(std::move(each));
  }
  return shares;
}

}  // namespace

// --- typed commands and queries ---

Task<TypedResponse> RoutingClient::execute_typed(TypedRequest command) {
  if (command.group.value >= groups_.size()) co_return Errc::no_such_bucket;
  CO_TRY(co_await first().require_level(command_type_of(command.value).level));
  if (auto* create = std::any_cast<CreateReplica>(&command.value); create != nullptr && create->bucket.value == 0) {
    co_return co_await create_replica(std::move(*create));
  }
  LocalClient& group = *groups_[command.group.value];
  co_return co_await group.execute_typed(std::move(command));
}

Task<TypedResponse> RoutingClient::read_typed(TypedRequest query) {
  if (query.group.value >= groups_.size()) co_return Errc::no_such_bucket;
  CO_TRY(co_await first().require_level(query_type_of(query.value).level));
  LocalClient& group = *groups_[query.group.value];
  co_return co_await group.read_typed(std::move(query));
}

// --- the cluster map ---

Task<MapRecord> RoutingClient::cluster_map() {
  CO_TRY_LET(MapRecord map, co_await first().cluster_map());
  CO_TRY(co_await tell_groups(map));
  co_return map;
}

Task<> RoutingClient::put_cluster_map(MapRecord map) {
  // First update the groups that missed the last change, so that no group is ever more than one version behind.
  const auto before = co_await cluster_map();
  if (!before && before.code() != Errc::not_found) co_return before.error();
  CO_TRY(co_await first().put_cluster_map(map));
  co_return co_await tell_groups(map);
}

Task<> RoutingClient::tell_groups(const MapRecord& map) {
  for (std::size_t group = 1; group < groups_.size(); ++group) CO_TRY(co_await tell(*groups_[group], map));
  co_return Unit{};
}

/// Several nodes may do so at once: one of them is the first, and all find the group to have it.
Task<> RoutingClient::tell(LocalClient& group, const MapRecord& map) {
  for (const bool told : {false, true}) {
    const auto known = co_await group.cluster_map();
    if (!known && known.code() != Errc::not_found) co_return known.error();
    if (known && known->version >= map.version) co_return Unit{};
    if (told) break;
    const auto put = co_await group.put_cluster_map(map);
    if (put || put.code() != Errc::conditional_request_conflict) co_return put;
  }
  co_return error(Errc::durability_unavailable, "a metadata group is more than one cluster map version behind");
}

// --- garbage collection and repair ---

Task<std::vector<bool>> RoutingClient::needed(std::vector<ExtentId> extents) {
  // Extents of unknown groups count as needed.
  std::vector<bool> all(extents.size(), true);
  for (GroupId group; group.value < groups_.size(); ++group.value) {
    std::vector<std::size_t> places;
    std::vector<ExtentId> asked;
    for (std::size_t i = 0; i < extents.size(); ++i) {
      if (group_of(extents[i]) != group) continue;
      places.push_back(i);
      asked.push_back(extents[i]);
    }
    if (asked.empty()) continue;
    CO_TRY_LET(const std::vector<bool> needed, co_await groups_[group.value]->needed(std::move(asked)));
    for (std::size_t i = 0; i < places.size(); ++i) all[places[i]] = needed[i];
  }
  co_return all;
}

Task<std::vector<DegradedExtent>> RoutingClient::list_in_order(ExtentId after, std::size_t limit, ListGroup list) {
  std::vector<DegradedExtent> all;
  for (std::size_t group = group_of(after).value; group < groups_.size() && all.size() < limit; ++group) {
    CO_TRY_LET(const std::vector<DegradedExtent> page, co_await list(*groups_[group], limit - all.size()));
    all.insert(all.end(), page.begin(), page.end());
  }
  co_return all;
}

Task<std::vector<DegradedExtent>> RoutingClient::list_degraded(ExtentId after, std::size_t limit) {
  return list_in_order(after, limit,
                       [after](LocalClient& group, std::size_t most) { return group.list_degraded(after, most); });
}

Task<std::vector<DegradedExtent>> RoutingClient::list_extents(SetId set, ExtentId after, std::size_t limit) {
  return list_in_order(after, limit, [set, after](LocalClient& group, std::size_t most) {
    return group.list_extents(set, after, most);
  });
}

Task<> RoutingClient::mark_missing(std::vector<DegradedExtent> extents) {
  auto shares = by_group(std::move(extents), groups_.size());
  for (std::size_t group = 0; group < shares.size(); ++group) {
    if (!shares[group].empty()) CO_TRY(co_await groups_[group]->mark_missing(std::move(shares[group])));
  }
  co_return Unit{};
}

Task<> RoutingClient::mark_good(std::vector<GoodShards> extents) {
  auto shares = by_group(std::move(extents), groups_.size());
  for (std::size_t group = 0; group < shares.size(); ++group) {
    if (!shares[group].empty()) CO_TRY(co_await groups_[group]->mark_good(std::move(shares[group])));
  }
  co_return Unit{};
}

Task<std::uint64_t> RoutingClient::count_below_full_redundancy() {
  std::uint64_t objects = 0;
  for (LocalClient* const group : groups_) {
    CO_TRY_LET(const std::uint64_t counted, co_await group->count_below_full_redundancy());
    objects += counted;
  }
  co_return objects;
}

}  // namespace firn::metadata
