#include "firn/cluster/rebalance/growth.h"

#include <algorithm>
#include <limits>
#include <set>
#include <tuple>

#include "firn/config/config.h"
#include "firn/placement/map_change.h"
#include "firn/placement/placement.h"

namespace firn::server {
namespace {

/// Concurrent moves per drive, as source or target. Enough for one scan to serve several.
constexpr std::size_t kMovesPerDrive = 4;
/// Far more than begin at once, far fewer than a plan for thousands of drives would have.
constexpr std::size_t kPlanned = 256;

bool takes_part(const metadata::DriveRecord& drive) {
  return drive.uuid != Uuid{} && (!drive.out || !drive.takes_shards());
}

std::vector<PlacementDrive> balance_drives(const metadata::MapRecord& map, const std::set<DriveIndex>& closed) {
  auto drives = map.drives;
  std::erase_if(drives, [](const auto& drive) { return !takes_part(drive); });
  auto placed = placement_drives(drives);
  for (auto& drive : placed) drive.closed = closed.contains(drive.index);
  return placed;
}

/// A move between two drives that are both out can never finish. Its shard is declared lost, like any shard of a
/// draining drive that is out.
bool goes_on(const metadata::MapRecord& map, const metadata::SetRecord& set, const metadata::MoveRecord& move) {
  return !move.done && (is_in(map, move.from) || is_in(map, set.members[move.shard]));
}

bool moves(const metadata::MapRecord& map, const metadata::SetRecord& set) {
  return std::ranges::any_of(set.moves, [&](const auto& move) { return goes_on(map, set, move); });
}

bool shares_a_drive(const metadata::SetRecord& set) {
  return std::set<DriveIndex>(set.members.begin(), set.members.end()).size() < set.members.size();
}

/// Temporary sets hold less than the others, and may have another coding: each kind is shared out by itself. Their
/// objects count as below full redundancy until they tolerate as many drive failures as the others.
std::vector<PlannedMove> plan(const metadata::MapRecord& map, const std::set<SetId>& busy,
                              const std::set<DriveIndex>& closed) {
  std::map<std::tuple<bool, std::uint8_t, std::uint8_t>, std::vector<BalanceSet>> kinds;
  const bool regular_share =
      std::ranges::any_of(map.sets, [](const auto& set) { return !set.stopgap && shares_a_drive(set); });
  for (const auto& set : map.sets) {
    kinds[{set.stopgap, set.data_shards, set.parity_shards}].push_back(
        {set.id, set.members, busy.contains(set.id), set.stopgap && !regular_share});
  }
  std::vector<PlannedMove> all;
  for (const auto& [kind, sets] : kinds) {
    const erasure::Shape shape{std::get<1>(kind), std::get<2>(kind)};
    const auto planned = plan_moves(balance_drives(map, closed), shape, sets, seed_of(map.cluster), kPlanned);
    all.insert(all.end(), planned.begin(), planned.end());
  }
  return all;
}

/// A single machine does not level its drives. It only spreads the sets that have several shards on one drive.
std::vector<PlannedMove> plan_for_machine(const metadata::MapRecord& map, const std::set<SetId>& busy) {
  std::vector<BalanceSet> sets;
  for (const auto& set : map.sets) {
    if (shares_a_drive(set)) sets.push_back({set.id, set.members, busy.contains(set.id)});
  }
  return plan_moves(balance_drives(map, {}), shape_of(map), sets, seed_of(map.cluster), kPlanned);
}

class Starter {
 public:
  explicit Starter(const metadata::MapRecord& map) : map_(map) {
    for (const auto& set : map.sets) {
      for (const auto& move : set.moves) {
        if (goes_on(map, set, move)) count(move.from, set.members[move.shard]);
      }
    }
  }

  /// Adds the moves that may start now: one shard per set at a time, so that the set is well spread after any of them.
  void add(const std::vector<PlannedMove>& plan, GrowthStep& step) {
    for (const auto& move : plan) {
      if (!touched_.insert(move.set).second) continue;
      const DriveIndex from = find_set(map_, move.set)->members[move.shard];
      if (busy_[from] >= kMovesPerDrive || busy_[move.to] >= kMovesPerDrive) continue;
      if (!is_in(map_, move.to)) continue;
      count(from, move.to);
      (!is_in(map_, from) ? step.give_up : step.begin).push_back(move);
    }
  }

 private:
  void count(DriveIndex from, DriveIndex to) {
    ++busy_[from];
    ++busy_[to];
  }

  const metadata::MapRecord& map_;
  std::map<DriveIndex, std::size_t> busy_;
  std::set<SetId> touched_;
};

/// Moves that cannot finish, because their source or target is out and draining.
std::vector<PlannedMove> stuck_moves(const metadata::MapRecord& map, const std::set<SetId>& held) {
  std::vector<PlannedMove> stuck;
  for (const auto& set : map.sets) {
    if (held.contains(set.id)) continue;
    for (const auto& move : set.moves) {
      if (move.done) continue;
      const DriveIndex to = set.members[move.shard];
      const bool source_gone = !is_in(map, move.from), target_gone = !is_in(map, to);
      if (source_gone == target_gone) continue;
      stuck.push_back({set.id, move.shard, source_gone ? to : move.from});
    }
  }
  return stuck;
}

/// Nodes that hold shards, or may, without these drives.
std::size_t nodes_that_stay(const metadata::MapRecord& map, const std::vector<DriveIndex>& leaving) {
  const bool zones = has_zones(map);
  std::set<std::string_view> nodes;
  for (const auto& drive : map.drives) {
    const bool goes = !drive.takes_shards() || std::ranges::find(leaving, drive.index) != leaving.end();
    if (!goes && !drive.out && (!zones || !drive.zone.empty())) nodes.insert(drive.domain);
  }
  return nodes.size();
}

/// Counts the sets with more than m shards in one domain or zone. A moving shard counts at its source. An earlier
/// coding that needs more of these places than there are is left out, because no rebalance can help it.
std::size_t sets_in_one(const metadata::MapRecord& map, std::string metadata::DriveRecord::* place) {
  std::set<std::string_view> places;
  for (const auto& drive : map.drives) {
    if (drive.takes_shards() && !(drive.*place).empty()) places.insert(drive.*place);
  }
  return static_cast<std::size_t>(std::ranges::count_if(map.sets, [&](const metadata::SetRecord& set) {
    if (shape_of(set) != shape_of(map) && !domains_suffice(places.size(), shape_of(set))) return false;
    auto holders = set.members;
    for (const auto& move : set.moves) {
      if (!move.done) holders[move.shard] = move.from;
    }
    std::map<std::string_view, std::size_t> shards;
    for (const auto holder : holders) ++shards[find_drive(map, holder)->*place];
    return std::ranges::any_of(shards, [&](const auto& each) { return each.second > set.parity_shards; });
  }));
}

}  // namespace

GrowthStep next_growth_step(const metadata::MapRecord& map, const std::set<SetId>& held,
                            const std::set<DriveIndex>& closed) {
  GrowthStep step;
  const bool waits = std::ranges::any_of(map.drives, [](const auto& drive) {
    return drive.closing || (drive.out && drive.takes_shards() && drive.uuid != Uuid{});
  });
  if (waits || map.sets.empty()) return step;
  std::set<SetId> busy = held;
  for (const auto& set : map.sets) {
    if (moves(map, set)) busy.insert(set.id);
  }
  Starter starter(map);
  if (!spans_nodes(map)) {
    starter.add(plan_for_machine(map, busy), step);
    return step;
  }
  step.give_up = stuck_moves(map, held);
  starter.add(plan(map, busy, closed), step);
  if (!busy.empty() || !step.begin.empty() || !step.give_up.empty()) return step;
  // A newly converted node waits for the others: sets placed only on it would all have to move.
  if (!domains_suffice(nodes_that_stay(map, {}), shape_of(map))) return step;
  step.add_sets = missing_sets(map);
  return step;
}

GrowthProgress growth_progress(const metadata::MapRecord& map, const std::set<DriveIndex>& closed) {
  GrowthProgress progress;
  for (const auto& set : map.sets) {
    for (const auto& move : set.moves) {
      if (move.done) continue;
      ++progress.moving;
      ++progress.to_go[move.from];
      ++progress.to_come[set.members[move.shard]];
    }
  }
  if (map.sets.empty() || !spans_nodes(map)) return progress;
  progress.sets_on_a_node = sets_in_one(map, &metadata::DriveRecord::domain);
  if (zones_of(map).size() > 1) progress.sets_in_a_zone = sets_in_one(map, &metadata::DriveRecord::zone);
  for (const auto& move : plan(map, {}, closed)) {
    ++progress.waiting;
    ++progress.to_go[find_set(map, move.set)->members[move.shard]];
    ++progress.to_come[move.to];
  }
  return progress;
}

std::vector<NodeId> nodes_without_zone(const metadata::MapRecord& map, const std::map<NodeId, std::string>& told) {
  std::set<NodeId> missing;
  bool some_told = false;
  for (const auto& drive : map.drives) {
    if (drive.leaving) continue;
    const NodeId node = node_of(drive.domain);
    const auto found = told.find(node);
    const bool has_told = found != told.end() && !found->second.empty();
    some_told |= has_told;
    if (!has_told) missing.insert(node);
  }
  if (!some_told || has_zones(map)) return {};
  return {missing.begin(), missing.end()};
}

Room room_of(const metadata::MapRecord& map) {
  auto records = map.drives;
  std::erase_if(records, [](const auto& drive) { return !drive.takes_shards() || drive.uuid == Uuid{}; });
  const auto drives = placement_drives(records);
  Room room;
  if (map.sets.empty() || drives.empty()) return room;
  const auto shares = fair_shares(drives, shape_of(map), 1);
  double sum = 0, usable = std::numeric_limits<double>::max();
  for (std::size_t i = 0; i < drives.size(); ++i) {
    if (find_drive(map, drives[i].index)->capacity_bytes == 0) return room;
    sum += drives[i].weight;
    usable = std::min(usable, drives[i].weight / shares[i] * shape_of(map).total());
  }
  return {static_cast<std::uint64_t>(sum), static_cast<std::uint64_t>(std::min(usable, sum))};
}

Result<> check_leaving(const metadata::MapRecord& map, const std::vector<DriveIndex>& leaving) {
  if (map.sets.empty()) return {};
  const std::size_t nodes = nodes_that_stay(map, leaving);
  const auto needs_more = [nodes](const auto& set) { return !set.stopgap && !domains_suffice(nodes, shape_of(set)); };
  const auto set = std::ranges::find_if(map.sets, needs_more);
  if (set == map.sets.end()) return {};
  const std::string coding =
      shape_of(*set) == shape_of(map) ? "" : " with the earlier erasure coding " + config::to_string(shape_of(*set));
  return client_error(Errc::invalid_request, "Only " + std::to_string(nodes) +
                                                 " nodes with online drives would be left, too " +
                                                 "few to tolerate a node failure" + coding +
                                                 ". Add a node first, or wait for the nodes that are down.");
}

}  // namespace firn::server
