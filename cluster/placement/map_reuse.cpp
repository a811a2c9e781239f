// The MapChange operations that limit the number of sets by reusing temporary sets in later outages.
#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

constexpr std::size_t kUnmatched = SIZE_MAX;

/// A set being adapted to avoid the unavailable drives. The vectors hold drive numbers by shard.
struct Draft {
  const metadata::SetRecord* set = nullptr;
  std::vector<std::size_t> takes;  // The drive that receives new records.
  std::vector<std::size_t> keeps;  // Another drive that may hold older ones.
  std::vector<std::size_t> homeless;
  std::size_t turned = 0;  // Unfinished moves that are reversed.
};

class Reuse {
 public:
  Reuse(const metadata::MapRecord& map, const std::set<DriveIndex>& without, erasure::Shape shape)
      : map_(map),
        shape_(shape),
        gone_(gone_drives(map, without)),
        drives_(drives_by_use(map, gone_)),
        spread_(drives_, shape),
        load_(drives_.size()) {}

  /// Chooses up to `count` sets, preferring those that need the fewest substitute drives. The slots of `serving` stay.
  std::vector<Draft> choose(std::size_t count, const std::set<SetId>& serving) {
    std::vector<Draft> sets, chosen;
    for (const auto& set : map_.sets) {
      if (!set.stopgap || shape_of(set) != shape_) continue;
      auto draft = begin(set);
      const bool stays = draft && draft->homeless.empty() && draft->turned == 0;
      if (draft && (stays || !serving.contains(set.id))) sets.push_back(*std::move(draft));
    }
    std::ranges::stable_sort(sets, {}, [](const Draft& each) { return std::pair(each.homeless.size(), each.turned); });
    for (auto& draft : sets) {
      if (chosen.size() == count) break;
      if (!house(draft)) continue;
      for (const std::size_t drive : draft.takes) {
        if (drive != kUnmatched) load_[drive] += 1 / drives_[drive].weight;
      }
      chosen.push_back(std::move(draft));
    }
    return chosen;
  }
  DriveIndex index_of(std::size_t drive) const { return drives_[drive].index; }

 private:
  static std::set<DriveIndex> gone_drives(const metadata::MapRecord& map, std::set<DriveIndex> without) {
    for (const auto& drive : map.drives) {
      if (drive.out) without.insert(drive.index);
    }
    return without;
  }

  /// Treats the drives in `gone` as draining, so that they receive no shards.
  static std::vector<PlacementDrive> drives_by_use(const metadata::MapRecord& map, const std::set<DriveIndex>& gone) {
    auto drives = map.drives;
    for (auto& drive : drives) drive.leaving |= gone.contains(drive.index);
    return placement_drives(drives);
  }

  std::size_t number_of(DriveIndex index) const {
    const auto found = std::ranges::find(drives_, index, &PlacementDrive::index);
    return found == drives_.end() ? kUnmatched : static_cast<std::size_t>(found - drives_.begin());
  }
  bool is_gone(std::size_t drive) const { return gone_.contains(drives_[drive].index); }
  std::size_t zone_of(std::size_t drive) const { return spread_.domains[spread_.domain_of[drive]].zone; }

  std::optional<Draft> begin(const metadata::SetRecord& set) const {
    Draft draft{.set = &set, .takes = {}, .keeps = {}, .homeless = {}};
    for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
      std::size_t member = number_of(set.members[shard]), from = kUnmatched;
      const auto move = std::ranges::find(set.moves, shard, &metadata::MoveRecord::shard);
      const bool moves = move != set.moves.end() && !move->done;
      if (moves) from = number_of(move->from);
      if (member == kUnmatched || (moves && from == kUnmatched)) return std::nullopt;  // Its zone is unknown.
      if (is_gone(member)) {
        // A moving shard is on two drives, so only the other one can take over.
        if (moves && (drives_[from].leaving || move->from_uuid == Uuid{})) return std::nullopt;
        std::swap(member, from);
        moves ? void(++draft.turned) : draft.homeless.push_back(shard);
      }
      draft.takes.push_back(member);
      draft.keeps.push_back(from);
    }
    // A shard on a draining drive stays there for now, and counts for its node and zone.
    const auto well_placed = [&](std::size_t drive) {
      return drive == kUnmatched || drives_[drive].leaving || fits(draft, drive);
    };
    return std::ranges::all_of(draft.takes, well_placed) ? std::optional(std::move(draft)) : std::nullopt;
  }

  /// Whether the drive, its node and its zone stay within an even spread over the remaining drives.
  bool fits(const Draft& draft, std::size_t drive) const {
    const std::size_t number = spread_.domain_of[drive];
    const auto& domain = spread_.domains[number];
    std::size_t on_drive = 0, on_domain = 0, in_zone = 0;
    for (const std::size_t other : draft.takes) {
      if (other == kUnmatched) continue;
      on_drive += other == drive ? 1 : 0;
      on_domain += spread_.domain_of[other] == number ? 1 : 0;
      in_zone += zone_of(other) == domain.zone ? 1 : 0;
    }
    return on_drive <= domain.most_on_a_drive && on_domain <= domain.most && in_zone <= spread_.zones[domain.zone].most;
  }

  /// Whichever shards have moved, the loss of the drive's node, or of its zone, leaves enough of them.
  bool bears_its_loss(const Draft& draft, std::size_t drive) const {
    const auto shards = [&](auto there) {
      std::size_t count = 0;
      for (std::size_t shard = 0; shard < draft.takes.size(); ++shard) {
        const std::size_t takes = draft.takes[shard], keeps = draft.keeps[shard];
        count += (takes != kUnmatched && there(takes)) || (keeps != kUnmatched && there(keeps)) ? 1 : 0;
      }
      return count;
    };
    const std::size_t domain = spread_.domain_of[drive], zone = zone_of(drive), parity = shape_.parity;
    return shards([&](std::size_t other) { return spread_.domain_of[other] == domain; }) <= parity &&
           shards([&](std::size_t other) { return zone_of(other) == zone; }) <=
               std::max(parity, spread_.zones[zone].most);
  }

  /// Finds substitute drives. False if a shard has none.
  bool house(Draft& draft) const {
    for (const std::size_t shard : draft.homeless) {
      const auto order = [&](std::size_t drive) {
        return std::tuple(load_[drive], mixed(std::uint64_t{draft.set->id.value} * 0x10001 + drive));
      };
      std::size_t best = kUnmatched;
      for (std::size_t drive = 0; drive < drives_.size(); ++drive) {
        if (drives_[drive].leaving || (best != kUnmatched && order(best) < order(drive))) continue;
        draft.takes[shard] = drive;
        if (fits(draft, drive) && bears_its_loss(draft, drive)) best = drive;
      }
      draft.takes[shard] = best;
      if (best == kUnmatched) return false;
    }
    return true;
  }

  const metadata::MapRecord& map_;
  const erasure::Shape shape_;
  const std::set<DriveIndex> gone_;  // Drives that are out or must be avoided.
  const std::vector<PlacementDrive> drives_;
  const Spread spread_;
  std::vector<double> load_;  // Slots in the chosen sets, relative to the drive's weight.
};

}  // namespace

/// Adapts up to `count` earlier temporary sets to avoid `without` and drives that are out. Returns how many now do.
std::size_t MapChange::reuse_sets(const std::set<DriveIndex>& without, erasure::Shape shape, std::size_t count) {
  const auto before = map_;
  Reuse reuse(before, without, shape);
  const auto sets = reuse.choose(count, serving_);
  for (const auto& draft : sets) {
    for (std::size_t shard = 0; shard < draft.takes.size(); ++shard) {
      if (draft.takes[shard] == kUnmatched) continue;
      move_place(draft.set->id, static_cast<std::uint8_t>(shard), reuse.index_of(draft.takes[shard]));
    }
  }
  return sets.size();
}

}  // namespace firn::server
