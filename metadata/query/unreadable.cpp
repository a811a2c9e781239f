#include "query/unreadable.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "apply/context.h"
#include "apply/extents.h"

namespace firn::metadata {

std::map<SetId, SetAvailability> set_availability(const MapRecord& map) {
  std::set<DriveIndex> online;
  for (const DriveRecord& drive : map.drives) {
    if (!drive.out) online.insert(drive.index);
  }
  std::map<SetId, SetAvailability> sets;
  for (const SetRecord& set : map.sets) {
    SetAvailability& state = sets[set.id];
    state.parity = set.parity_shards;
    for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
      if (!online.contains(set.members[shard])) state.offline |= 1U << shard;
    }
    for (const MoveRecord& move : set.moves) {
      if (!move.done && (move.from_uuid == Uuid{} || !online.contains(move.from))) state.offline |= 1U << move.shard;
    }
  }
  return sets;
}

}  // namespace firn::metadata

namespace firn::metadata::query {
namespace {

using SetStates = std::map<SetId, SetAvailability>;

class Census {
 public:
  Census(const Reader& state, SetStates sets, std::size_t remembered_max)
      : state_(state), sets_(std::move(sets)), remembered_max_(remembered_max) {}

  Result<UnreadableCount> run() {
    TRY(count_offline_sets());
    TRY(count_degraded_extents());
    return count_;
  }

 private:
  bool any_is_offline(std::string_view encoded_sets) const {
    return std::ranges::any_of(decode_sets(encoded_sets), [this](SetId id) {
      const auto set = sets_.find(id);
      return set != sets_.end() && !set->second.is_readable();
    });
  }

  /// Objects in a set with too many drives out. The per-set counters give their number without a scan of extents.
  Result<> count_offline_sets() {
    if (std::ranges::all_of(sets_, [](const auto& set) { return set.second.is_readable(); })) return {};
    const std::string prefix = keys::objects_in_sets_prefix();
    const auto cursor = state_.scan(Family::config, prefix, end_of_prefix(prefix));
    for (; cursor->valid(); cursor->next()) {
      TRY_LET(const SetsCount row, unseal_row<SetsCount>(Family::config, cursor->key(), cursor->value()));
      if (any_is_offline(cursor->key().substr(prefix.size()))) count_.objects += row.objects;
    }
    return cursor->status();
  }

  Result<> count_degraded_extents() {
    const std::string prefix = keys::degraded_extents_prefix();
    const auto cursor = state_.scan(Family::degraded, prefix, end_of_prefix(prefix));
    for (; cursor->valid() && !count_.more; cursor->next()) {
      TRY_LET(DegradedExtent row, unseal_row<DegradedExtent>(Family::degraded, cursor->key(), cursor->value()));
      const auto set = sets_.find(row.set);
      if (set == sets_.end() || set->second.is_readable(row.missing)) continue;
      if (!keys::parse_degraded_extent(cursor->key(), row.extent)) {
        return corrupt_row(Family::degraded, cursor->key(), "key");
      }
      TRY(count_holders(row.extent, !set->second.tolerates(row.missing)));
    }
    return cursor->status();
  }

  /// Copies share extents, and one object can have many. Parts of unfinished uploads are not objects.
  Result<> count_holders(ExtentId extent, bool lost) {
    const std::string prefix = keys::holders_prefix(extent);
    const auto cursor = state_.scan(Family::extents, prefix, end_of_prefix(prefix));
    for (; cursor->valid() && !count_.more; cursor->next()) {
      keys::HolderKind kind{};
      VersionOrder object;
      if (!keys::parse_holder(cursor->key(), extent, kind, object)) {
        return corrupt_row(Family::extents, cursor->key(), "key");
      }
      if (kind != keys::HolderKind::object) continue;
      TRY_LET(const HolderRow row, unseal_row<HolderRow>(Family::extents, cursor->key(), cursor->value()));
      const bool counted_with_its_set = any_is_offline(row.sets);
      if (lost || !counted_with_its_set) count_object(object, lost, counted_with_its_set);
    }
    return cursor->status();
  }

  void count_object(const VersionOrder& object, bool lost, bool counted_with_its_set) {
    if (is_lost_.size() == remembered_max_ && !is_lost_.contains(object)) {
      count_.more = true;
      return;
    }
    const auto [entry, is_new] = is_lost_.try_emplace(object, false);
    if (is_new && !counted_with_its_set) ++count_.objects;
    if (lost && !std::exchange(entry->second, true)) ++count_.lost;
  }

  const Reader& state_;
  const SetStates sets_;
  const std::size_t remembered_max_;
  std::map<VersionOrder, bool> is_lost_;
  UnreadableCount count_;
};

}  // namespace

Result<UnreadableCount> count_unreadable(const Reader& state, std::size_t remembered_max) {
  TRY_LET(const auto map, load<MapRecord>(state, Family::config, keys::cluster_map()));
  if (!map) return UnreadableCount{};
  return Census(state, set_availability(*map), remembered_max).run();
}

}  // namespace firn::metadata::query
