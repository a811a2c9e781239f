#include "firn/placement/map_change.h"

#include <algorithm>
#include <bit>
#include <string_view>
#include <utility>

#include "firn/base/assert.h"
#include "firn/placement/balance.h"

namespace firn::server {
namespace {

/// Enough sets that nearly all drives share the rebuild of a lost one.
constexpr std::size_t kClusterSetsMin = 64;
constexpr std::size_t kSetsPerDrive = 4;
/// The target minimum of open sets in a cluster: enough for every drive to get writes.
constexpr std::ptrdiff_t kOpenSetsMin = 8;

std::string drive_domain_name(DriveIndex drive) { return "drive-" + std::to_string(drive.value + 1); }

bool has_member(const metadata::SetRecord& set, DriveIndex drive) {
  return std::find(set.members.begin(), set.members.end(), drive) != set.members.end();
}

std::vector<PlacementDrive> living_drives(std::vector<metadata::DriveRecord> drives) {
  std::erase_if(drives, [](const auto& drive) { return drive.out || !drive.takes_shards(); });
  return placement_drives(drives);
}

std::size_t count_domains(const std::vector<PlacementDrive>& drives) {
  std::set<std::string_view> domains;
  for (const auto& drive : drives) domains.insert(drive.domain);
  return domains.size();
}

/// Over how many zones, domains and drives a set is spread.
struct Width {
  std::size_t zones = SIZE_MAX;
  std::size_t domains = SIZE_MAX;
  std::size_t drives = SIZE_MAX;
  auto operator<=>(const Width&) const = default;
};

Width width_of(const volume::ClusterMap& map, const volume::StripeSet& set) {
  std::set<std::string_view> zones, domains;
  for (const auto member : set.members) {
    const auto& drive = map.drives.find(member)->second;
    zones.insert(drive.zone);
    domains.insert(drive.domain);
  }
  return {zones.size(), domains.size(), std::set<DriveIndex>(set.members.begin(), set.members.end()).size()};
}

Width narrower(const Width& a, const Width& b) {
  return {std::min(a.zones, b.zones), std::min(a.domains, b.domains), std::min(a.drives, b.drives)};
}

std::ptrdiff_t count_regular_sets(const metadata::MapRecord& map) {
  return std::ranges::count_if(map.sets,
                               [&map](const auto& set) { return !set.stopgap && shape_of(set) == shape_of(map); });
}

Width common_width(const metadata::MapRecord& record, const volume::ClusterMap& map) {
  Width common;
  for (const auto& set : record.sets) {
    if (set.stopgap || shape_of(set) != shape_of(record)) continue;
    const Width width = width_of(map, *map.find_set(set.id));
    common = narrower(common, width);
  }
  return common;
}

volume::StripeSet to_stripe_set(const metadata::SetRecord& set) {
  volume::StripeSet stripe{set.id, set.epoch, {set.data_shards, set.parity_shards}, set.members, set.open};
  for (const auto& move : set.moves) stripe.moves.push_back({move.shard, move.from, move.from_uuid, move.done});
  return stripe;
}

std::vector<PlacementDrive> living_without(const metadata::MapRecord& map, const std::set<DriveIndex>& without) {
  auto living = living_drives(map.drives);
  std::erase_if(living, [&](const auto& drive) { return without.contains(drive.index); });
  return living;
}

}  // namespace

std::vector<PlacementDrive> placement_drives(const std::vector<metadata::DriveRecord>& drives) {
  const bool sizes =
      std::ranges::all_of(drives, [](const auto& drive) { return !drive.takes_shards() || drive.capacity_bytes > 0; });
  const bool zones =
      std::ranges::any_of(drives, [](const auto& drive) { return drive.takes_shards() && !drive.zone.empty(); });
  std::vector<PlacementDrive> all;
  for (const auto& drive : drives) {
    if (zones && drive.zone.empty() && drive.takes_shards()) continue;
    all.push_back({.index = drive.index,
                   .domain = drive.domain,
                   .weight = sizes && drive.takes_shards() ? static_cast<double>(drive.capacity_bytes) : 1,
                   .leaving = !drive.takes_shards(),
                   .zone = drive.zone});
  }
  return all;
}

std::size_t sets_for(std::size_t drives) { return std::max(kClusterSetsMin, kSetsPerDrive * drives); }

std::size_t places_on(const metadata::MapRecord& map, DriveIndex drive) {
  return static_cast<std::size_t>(std::count_if(map.sets.begin(), map.sets.end(), [drive](const auto& set) {
    return has_member(set, drive) || std::any_of(set.moves.begin(), set.moves.end(), [drive](const auto& move) {
             return !move.done && move.from == drive;
           });
  }));
}

volume::ClusterMap to_cluster_map(const metadata::MapRecord& record) {
  volume::ClusterMap map{.version = record.version, .cluster = record.cluster};
  for (const auto& drive : record.drives) {
    const auto state = drive.out ? volume::DriveState::out : volume::DriveState::in;
    map.drives.emplace(drive.index, volume::DriveEntry{drive.index, drive.uuid, drive.domain, state, drive.zone,
                                                       drive.closing, drive.for_metadata});
  }
  for (const auto& set : record.sets) {
    map.sets.emplace(set.id, to_stripe_set(set)).first->second.superseded = is_superseded(record, set);
  }
  if (record.data_shards != 0) map.changed_coding = shape_of(record);
  return map;
}

metadata::MapRecord first_map(const Uuid& cluster, const std::vector<Uuid>& drives, erasure::Shape shape,
                              std::size_t metadata_drives) {
  FIRN_ASSERT(shape.total() + metadata_drives <= drives.size());
  metadata::MapRecord map{.version = 1, .cluster = cluster};
  const auto count = static_cast<std::uint16_t>(drives.size() - metadata_drives);
  for (std::size_t i = 0; i < drives.size(); ++i) {
    const DriveIndex index{static_cast<std::uint16_t>(i)};
    map.drives.push_back(
        {.index = index, .uuid = drives[i], .domain = drive_domain_name(index), .for_metadata = i >= count});
  }
  for (std::uint32_t first = 0; first < kSetsPerDrive * count; ++first) {
    metadata::SetRecord set{SetId{first + 1}, SetEpoch{1}, shape.data, shape.parity, {}, true};
    for (std::uint16_t shard = 0; shard < shape.total(); ++shard) {
      set.members.push_back(DriveIndex{static_cast<std::uint16_t>((first + shard) % count)});
    }
    map.sets.push_back(std::move(set));
  }
  return map;
}

metadata::MapRecord first_map(const Uuid& cluster, std::vector<metadata::DriveRecord> drives, erasure::Shape shape) {
  metadata::MapRecord map{.version = 1, .cluster = cluster, .drives = std::move(drives)};
  SetId id{0};
  const auto living = living_drives(map.drives);
  for (auto& members : deal_sets(living, shape, sets_for(living.size()), seed_of(cluster))) {
    ++id.value;
    map.sets.push_back({id, SetEpoch{1}, shape.data, shape.parity, std::move(members), true});
  }
  return map;
}

erasure::Shape shape_of(const metadata::SetRecord& set) { return {set.data_shards, set.parity_shards}; }

erasure::Shape shape_of(const metadata::MapRecord& map) {
  return map.data_shards == 0 ? shape_of(map.sets.front()) : erasure::Shape{map.data_shards, map.parity_shards};
}

bool is_superseded(const metadata::MapRecord& map, const metadata::SetRecord& set) {
  return shape_of(set) != shape_of(map) && shape_of(set) != narrow_shape(shape_of(map));
}

std::size_t missing_sets(const metadata::MapRecord& map) {
  const auto drives =
      std::ranges::count_if(map.drives, [](const auto& drive) { return drive.takes_shards() && !drive.out; });
  const std::size_t wanted = sets_for(static_cast<std::size_t>(drives));
  return wanted - std::min(wanted, static_cast<std::size_t>(count_regular_sets(map)));
}

std::optional<erasure::Shape> shape_for_outage(const metadata::MapRecord& map, const std::set<DriveIndex>& without,
                                               std::uint32_t feature_level) {
  if (map.sets.empty()) return std::nullopt;
  const std::size_t domains = count_domains(living_without(map, without));
  if (domains_suffice(domains, shape_of(map))) return shape_of(map);
  if (feature_level < kLevelOfNarrowSets || !spans_nodes(map) || domains < 2) return std::nullopt;
  // A machine that has become a cluster waits for its other nodes instead.
  auto formatted = map.drives;
  std::erase_if(formatted, [](const auto& drive) { return drive.uuid == Uuid{}; });
  if (!domains_suffice(count_domains(placement_drives(formatted)), shape_of(map))) return std::nullopt;
  return narrow_shape(shape_of(map));
}

MapChange::MapChange(metadata::MapRecord before, std::uint32_t feature_level)
    : map_(std::move(before)), feature_level_(feature_level) {
  for (const auto& set : map_.sets) {
    if (set.stopgap && set.open) serving_.insert(set.id);
  }
}

metadata::DriveRecord* MapChange::find(DriveIndex drive) {
  return const_cast<metadata::DriveRecord*>(find_drive(map_, drive));  // Safe: `map_` is not const.
}

void MapChange::put_out(DriveIndex drive) {
  auto* record = find(drive);
  if (record == nullptr || record->out) return;
  record->out = true;
  record->closing = false;
  changed_.insert(drive);
}

void MapChange::put_in(DriveIndex drive) {
  auto* record = find(drive);
  if (record == nullptr || !record->out) return;
  record->out = false;
  changed_.insert(drive);
  returned_.insert(drive);
}

void MapChange::set_closing(DriveIndex drive, bool closing) {
  auto* record = find(drive);
  if (record == nullptr || record->out || record->closing == closing) return;
  record->closing = closing;
  if (!closing) returned_.insert(drive);
  map_changed_ = true;
}

void MapChange::set_capacity(DriveIndex drive, std::uint64_t bytes) {
  auto* record = find(drive);
  if (record == nullptr || record->capacity_bytes == bytes) return;
  record->capacity_bytes = bytes;
  map_changed_ = true;
}

void MapChange::set_zone(NodeId node, const std::string& zone) {
  for (auto& drive : map_.drives) {
    if (node_of(drive.domain) != node || drive.zone == zone) continue;
    drive.zone = zone;
    map_changed_ = true;
  }
}

void MapChange::set_for_metadata(DriveIndex drive, bool for_metadata) {
  auto* record = find(drive);
  if (record == nullptr || record->for_metadata == for_metadata) return;
  if (feature_level_ < metadata::kLevelOfMetadataDrives) return;
  record->for_metadata = for_metadata;
  map_changed_ = true;
}

void MapChange::replace(DriveIndex drive, const Uuid& uuid) {
  auto* record = find(drive);
  if (record == nullptr || record->uuid == uuid) return;
  record->uuid = uuid;
  record->out = true;
  record->closing = false;
  record->capacity_bytes = 0;
  for (auto& set : map_.sets) {
    for (auto& move : set.moves) {
      // The replacement has none of the old drive's shards, so a commit that relies on one must record it as missing.
      if (!move.done && move.from == drive) move.from_uuid = uuid;
    }
    // Nor does it have the shards that had moved to the old drive.
    std::erase_if(set.moves, [&](const auto& move) { return move.done && set.members[move.shard] == drive; });
  }
  changed_.insert(drive);
}

std::optional<metadata::MapRecord> MapChange::finish() {
  if (changed_.empty() && !map_changed_) return std::nullopt;
  ++map_.version;
  for (auto& set : map_.sets) {
    const bool touched =
        std::any_of(changed_.begin(), changed_.end(), [&](auto drive) { return has_member(set, drive); });
    if (touched) ++set.epoch.value;
  }
  give_places_back();
  settle_open_sets();
  return map_;
}

/// Moves slots from substitute drives back to drives that have returned. Only the shards written meanwhile must move,
/// whereas finishing the move would copy everything there and back.
void MapChange::give_places_back() {
  if (returned_.empty()) return;
  const auto map = to_cluster_map(map_);
  for (const auto& set : std::vector(map_.sets)) {
    if (!set.stopgap) continue;
    for (const auto& move : set.moves) {
      const auto* from = find_drive(map_, move.from);
      if (move.done || !returned_.contains(move.from) || from->out || from->closing || !from->takes_shards()) continue;
      const auto now = to_stripe_set(*find_set(map_, set.id));
      auto back = now;
      back.members[move.shard] = move.from;
      // Else the shard was on its way to where the set is spread better.
      if (width_of(map, back) >= width_of(map, now)) move_place(set.id, move.shard, move.from);
    }
  }
}

void MapChange::settle_open_sets() {
  if (room_for_stopgaps() == 0) serving_.clear();  // No further sets can be created.
  std::set<DriveIndex> closing;
  for (const auto& drive : map_.drives) {
    if (drive.closing) closing.insert(drive.index);
  }
  if (!open_or_form_sets(closing) && !closing.empty()) open_or_form_sets({});
}

bool MapChange::open_or_form_sets(const std::set<DriveIndex>& without) {
  const bool opened = open_best_sets(without);
  if (opened && !few_are_open()) return true;
  auto before = map_.sets;
  const auto enough = [&] { return open_best_sets(without) && !few_are_open(); };
  const bool formed = form_sets(without, enough) && open_best_sets(without);
  if (formed && (!opened || !few_are_open())) return true;
  map_.sets = std::move(before);
  return opened;
}

/// With nodes of unequal size, only a few sets may avoid a node that is down. All writes would go to their drives.
bool MapChange::few_are_open() const {
  const auto wide = count_regular_sets(map_);
  return spans_nodes(map_) &&
         std::ranges::count(map_.sets, true, &metadata::SetRecord::open) < std::min(wide, kOpenSetsMin);
}

/// A narrow set costs more space, so it serves only where the cluster's own coding does not fit.
bool MapChange::may_serve(const metadata::SetRecord& set, const std::optional<erasure::Shape>& fitting) const {
  return shape_of(set) == shape_of(map_) || (fitting != shape_of(map_) && !is_superseded(map_, set));
}

bool MapChange::open_best_sets(const std::set<DriveIndex>& without) {
  // Width ranks first: an extent on four drives permanently tolerates fewer failures, but an extent on six with a
  // missing shard only until repair. Width counts zones, then nodes, then drives.
  struct Rank {
    bool has_own_coding = false;
    Width width;
    int shards_in = 0;
    auto operator<=>(const Rank&) const = default;
  };
  const auto map = to_cluster_map(map_);
  // Width beyond that of all regular sets does not count. Otherwise, in a growing cluster, the first few rebalanced
  // sets would get all writes.
  const Width common = common_width(map_, map);
  const auto fitting = shape_for_outage(map_, without, feature_level_);
  const auto rank = [&](const metadata::SetRecord& record) -> std::optional<Rank> {
    if (!may_serve(record, fitting)) return std::nullopt;
    if (std::ranges::any_of(record.members, [&](auto member) { return without.contains(member); })) return std::nullopt;
    const auto& set = *map.find_set(record.id);
    const auto quorum = write_quorum(map, set);
    if (!quorum.reachable()) return std::nullopt;
    return Rank{set.shape == shape_of(map_), narrower(width_of(map, set), common), std::popcount(quorum.available)};
  };
  std::optional<Rank> best;
  for (const auto& set : map_.sets) best = std::max(best, rank(set));
  std::ptrdiff_t wide = 0;
  for (auto& set : map_.sets) {
    set.open = best && rank(set) == best;
    wide += set.open && !set.stopgap ? 1 : 0;
  }
  // Temporary sets cover only some drives, and would fill them first.
  for (auto& set : map_.sets) set.open &= !set.stopgap || wide < kOpenSetsMin;
  return best.has_value();
}

void MapChange::provide_sets(const std::set<DriveIndex>& without) {
  form_missing_sets(without);
  const auto serving = sets_without(without, Bears::node);
  serving_.insert(serving.begin(), serving.end());
}

void MapChange::form_missing_sets(const std::set<DriveIndex>& without) {
  const bool zoned = std::ranges::any_of(map_.drives, [](const auto& drive) { return !drive.zone.empty(); });
  const bool some = has_sets_without(without, Bears::node);
  if (some && (!zoned || has_sets_without(without, Bears::zone))) return;
  auto before = map_.sets;
  // If too few zones remain, each pass would otherwise add sets that are no better than the existing ones.
  const auto enough = [&] { return has_sets_without(without, some ? Bears::zone : Bears::node); };
  if (form_sets(without, enough) && (!some || enough())) {
    // A shard slot that moves raises its set's epoch.
    map_changed_ |=
        !std::ranges::equal(map_.sets, before, {}, &metadata::SetRecord::epoch, &metadata::SetRecord::epoch);
  } else {
    map_.sets = std::move(before);
  }
}

/// Considers only sets whose drives are all in.
std::vector<SetId> MapChange::sets_without(const std::set<DriveIndex>& without, Bears loss_of) const {
  const auto map = to_cluster_map(map_);
  const auto can_take = [&](DriveIndex drive) { return map.is_in(drive) && !without.contains(drive); };
  const auto fitting = shape_for_outage(map_, without, feature_level_);
  std::vector<SetId> sets;
  for (const auto& record : map_.sets) {
    const auto& set = *map.find_set(record.id);
    const bool serves = may_serve(record, fitting) && std::ranges::all_of(set.members, can_take) &&
                        write_quorum(map, set).reachable() &&
                        (loss_of == Bears::node || bears_the_loss_of_a_zone(map, set));
    if (serves) sets.push_back(record.id);
  }
  return sets;
}

bool MapChange::has_sets_without(const std::set<DriveIndex>& without, Bears loss_of) const {
  return std::ssize(sets_without(without, loss_of)) >= kOpenSetsMin;
}

/// Provides the fewest sets that suffice and use every drive. Reuses earlier temporary sets that can avoid `without`,
/// then creates new ones.
bool MapChange::form_sets(const std::set<DriveIndex>& without, const std::function<bool()>& enough) {
  const auto shape = shape_for_outage(map_, without, feature_level_);
  if (!shape) return false;
  const auto living = living_without(map_, without);
  const bool cluster = spans_nodes(map_);
  const std::size_t most = cluster ? sets_for(living.size()) : 1;
  const std::size_t room = cluster ? room_for_stopgaps() : most;
  const auto before = map_.sets;
  for (auto count = std::max<std::size_t>(kOpenSetsMin, living.size());; count *= 2) {
    map_.sets = before;
    const std::size_t wanted = std::min(count, most);
    const std::size_t reused = cluster ? reuse_sets(without, *shape, wanted) : 0;
    // Writes go on beyond the bound: by as few as do.
    const std::size_t most_now = reused == 0 ? std::max(room, static_cast<std::size_t>(kOpenSetsMin)) : room;
    append_sets(living, *shape, std::min(wanted - reused, most_now), true);
    if (count >= most || enough()) return true;
  }
}

/// The map is one row, and sets are never removed. The limit is exhausted only if moves stay unfinished over many
/// outages.
std::size_t MapChange::room_for_stopgaps() const {
  const auto formed = static_cast<std::size_t>(
      std::ranges::count_if(map_.sets, [this](const auto& set) { return set.stopgap && !is_superseded(map_, set); }));
  const std::size_t most = sets_for(map_.drives.size());
  return most > formed ? most - formed : 0;
}

void MapChange::append_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape, std::size_t count,
                            bool stopgap) {
  SetId last{0};
  SetEpoch epoch{1};
  for (const auto& other : map_.sets) {
    last = std::max(last, other.id);
    // After a restore the drives may know a set of this number, and its epochs, from a map that was lost.
    epoch = std::max(epoch, other.epoch);
  }
  for (auto& members : deal_sets(drives, shape, count, seed_of(map_.cluster) + last.value)) {
    ++last.value;
    map_.sets.push_back({last, epoch, shape.data, shape.parity, std::move(members), true, stopgap});
  }
}

}  // namespace firn::server
