#include "firn/placement/balance.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace firn::server {
namespace {

/// The tolerance for comparing fractional shares.
constexpr double kTiny = 1e-6;
constexpr std::size_t kNone = SIZE_MAX;
/// Writes wait while sets are created. Levelling more drives takes seconds (6 s for 480 of different sizes), so their
/// small imbalances are left to the rebalance.
constexpr std::size_t kLevelledDrivesMax = 200;

struct Portion {
  double weight = 0;
  double most = 0;
  double share = 0;
  bool full = false;
};

/// Distributes `total` by weight, up to each portion's maximum.
void share_out(std::vector<Portion>& portions, double total) {
  for (bool again = true; again;) {
    again = false;
    double weight = 0, left = total;
    for (const Portion& portion : portions) portion.full ? left -= portion.most : weight += portion.weight;
    for (Portion& portion : portions) {
      if (portion.full || portion.weight <= 0) continue;
      portion.share = left * portion.weight / weight;
      if (portion.share <= portion.most + kTiny) continue;
      portion.share = portion.most;
      portion.full = again = true;
    }
  }
}

class Balancer {
 public:
  Balancer(const std::vector<PlacementDrive>& drives, erasure::Shape shape, const std::vector<BalanceSet>& sets,
           std::uint64_t seed)
      : drives_(drives), seed_(seed), spread_(drives, shape) {
    std::map<DriveIndex, std::size_t> numbers;
    for (std::size_t i = 0; i < drives.size(); ++i) numbers.emplace(drives[i].index, i);
    places_.resize(drives.size());
    sets_of_.resize(drives.size());
    for (const auto& set : sets) {
      std::vector<std::size_t>& members = members_.emplace_back();
      for (const auto member : set.members) {
        const auto found = numbers.find(member);
        members.push_back(found == numbers.end() ? kNone : found->second);
        if (members.back() != kNone) ++places_[members.back()];
      }
      for (const auto member : members) {
        if (member != kNone) sets_of_[member].push_back(members_.size() - 1);
      }
      ids_.push_back(set.id);
      busy_.push_back(set.busy);
      wants_own_drives_.push_back(set.wants_own_drives);
    }
    shares_ = fair_shares(drives, shape, sets.size());
  }

  std::vector<PlannedMove> plan(std::size_t most) {
    if (!spread_.possible()) return {};
    while (moves_.size() < most && (move_off_leaving() || spread_out() || leave_shared_drive() || level())) {
    }
    if (moves_.size() > most) moves_.resize(most);
    return std::move(moves_);
  }

 private:
  struct Step {
    std::size_t set = kNone;
    std::size_t shard = 0;
    std::size_t to = 0;
  };

  double surplus(std::size_t drive) const { return static_cast<double>(places_[drive]) - shares_[drive]; }

  std::uint64_t chance(std::size_t set, std::size_t drive) const {
    return mixed(seed_ ^ mixed(std::uint64_t{ids_[set].value} * 0x10001 + drives_[drive].index.value));
  }

  const Spread::Domain& domain_of(std::size_t drive) const { return spread_.domains[spread_.domain_of[drive]]; }

  /// Shards of the set on the drive's node, and in its zone.
  std::pair<std::size_t, std::size_t> near(std::size_t set, std::size_t drive) const {
    const std::size_t domain = spread_.domain_of[drive], zone = domain_of(drive).zone;
    std::size_t on_domain = 0, in_zone = 0;
    for (const std::size_t member : members_[set]) {
      if (member == kNone || domain_of(member).zone != zone) continue;
      ++in_zone;
      on_domain += spread_.domain_of[member] == domain ? 1 : 0;
    }
    return {on_domain, in_zone};
  }
  std::size_t on_drive(std::size_t set, std::size_t drive) const {
    return static_cast<std::size_t>(std::ranges::count(members_[set], drive));
  }

  bool allowed(const Step& step) const {
    if (drives_[step.to].leaving || drives_[step.to].closed) return false;
    const std::size_t from = members_[step.set][step.shard];
    if (from == step.to) return false;
    const Spread::Domain& to = domain_of(step.to);
    auto [on_domain, in_zone] = near(step.set, step.to);
    if (from != kNone && spread_.domain_of[from] == spread_.domain_of[step.to]) --on_domain;
    if (from != kNone && domain_of(from).zone == to.zone) --in_zone;
    return on_domain < to.most && in_zone < spread_.zones[to.zone].most &&
           on_drive(step.set, step.to) < to.most_on_a_drive;
  }

  /// Among the drives with the fewest shards of the set, the one furthest below its target.
  std::optional<Step> best_target(std::size_t set, std::size_t shard) const {
    std::optional<Step> best;
    const auto order = [&](const Step& step) {
      return std::tuple(on_drive(set, step.to), surplus(step.to), chance(set, step.to));
    };
    for (std::size_t to = 0; to < drives_.size(); ++to) {
      const Step step{set, shard, to};
      if (allowed(step) && (!best || order(step) < order(*best))) best = step;
    }
    return best;
  }

  void take(const Step& step) {
    std::size_t& member = members_[step.set][step.shard];
    if (member != kNone) {
      --places_[member];
      auto& sets = sets_of_[member];
      sets.erase(std::ranges::find(sets, step.set));
    }
    member = step.to;
    ++places_[step.to];
    sets_of_[step.to].push_back(step.set);
    moves_.push_back({ids_[step.set], static_cast<std::uint8_t>(step.shard), drives_[step.to].index});
  }

  bool move_off_leaving() {
    for (std::size_t set = 0; set < members_.size(); ++set) {
      if (busy_[set]) continue;
      for (std::size_t shard = 0; shard < members_[set].size(); ++shard) {
        const std::size_t member = members_[set][shard];
        if (member == kNone || !drives_[member].leaving) continue;
        const auto step = best_target(set, shard);
        if (step) return take(*step), true;
      }
    }
    return false;
  }

  bool too_many(std::size_t set, std::size_t drive) const {
    const Spread::Domain& domain = domain_of(drive);
    const auto [on_domain, in_zone] = near(set, drive);
    return on_domain > domain.most || in_zone > spread_.zones[domain.zone].most ||
           on_drive(set, drive) > domain.most_on_a_drive;
  }

  /// If a set has too many shards in one zone, domain or drive, moves one off the fullest drive involved.
  bool spread_out() {
    for (std::size_t set = 0; set < members_.size(); ++set) {
      if (busy_[set]) continue;
      std::optional<std::size_t> fullest;
      for (std::size_t shard = 0; shard < members_[set].size(); ++shard) {
        const std::size_t member = members_[set][shard];
        if (member == kNone || !too_many(set, member)) continue;
        if (!fullest || surplus(member) > surplus(members_[set][*fullest])) fullest = shard;
      }
      if (!fullest) continue;
      const auto step = best_target(set, *fullest);
      if (step) return take(*step), true;
    }
    return false;
  }

  bool leave_shared_drive() {
    for (std::size_t set = 0; set < members_.size(); ++set) {
      if (busy_[set] || !wants_own_drives_[set]) continue;
      for (std::size_t shard = 0; shard < members_[set].size(); ++shard) {
        const std::size_t member = members_[set][shard];
        if (member == kNone || on_drive(set, member) == 1) continue;
        const auto step = best_target(set, shard);
        if (step && on_drive(set, step->to) == 0) return take(*step), true;
      }
    }
    return false;
  }

  /// A set with a shard on `from` that may go to `to`; among several by chance, so that drives share sets with many.
  std::optional<Step> find_step(std::size_t from, std::size_t to) const {
    std::optional<Step> best;
    const auto order = [&](std::size_t set) { return std::pair(on_drive(set, to), chance(set, to)); };
    for (const std::size_t set : sets_of_[from]) {
      if (busy_[set] || (wants_own_drives_[set] && on_drive(set, to) > 0)) continue;
      const auto shard = static_cast<std::size_t>(std::ranges::find(members_[set], from) - members_[set].begin());
      const Step step{set, shard, to};
      if (allowed(step) && (!best || order(set) < order(best->set))) best = step;
    }
    return best;
  }

  /// The shortest chain of drives from `source` to a drive whose excess is lower by more than one shard.
  std::vector<std::size_t> find_chain(std::size_t source) const {
    std::vector<std::size_t> before(drives_.size(), kNone);
    std::vector<std::size_t> edge{source};
    before[source] = source;
    while (!edge.empty()) {
      std::vector<std::size_t> next;
      std::optional<std::size_t> best;
      for (std::size_t to = 0; to < drives_.size(); ++to) {
        if (before[to] != kNone || drives_[to].leaving) continue;
        const auto from = std::ranges::find_if(edge, [&](std::size_t each) { return find_step(each, to).has_value(); });
        if (from == edge.end()) continue;
        before[to] = *from;
        next.push_back(to);
        if (surplus(source) - surplus(to) > 1 + kTiny && (!best || surplus(to) < surplus(*best))) best = to;
      }
      if (best) {
        std::vector<std::size_t> chain{*best};
        while (chain.back() != source) chain.push_back(before[chain.back()]);
        return chain;
      }
      edge = std::move(next);
    }
    return {};
  }

  bool level() {
    std::vector<std::size_t> fullest;
    for (std::size_t drive = 0; drive < drives_.size(); ++drive) {
      if (!drives_[drive].leaving) fullest.push_back(drive);
    }
    std::ranges::stable_sort(fullest, std::greater<>(), [this](std::size_t drive) { return surplus(drive); });
    for (const std::size_t source : fullest) {
      if (surplus(source) - surplus(fullest.back()) <= 1 + kTiny) return false;
      if (follow(find_chain(source))) return true;
    }
    return false;
  }

  /// Follows the chain from its end, so that each drive has room before it receives a shard.
  bool follow(const std::vector<std::size_t>& chain) {
    if (chain.size() < 2) return false;
    std::vector<Step> taken;
    for (std::size_t i = 0; i + 1 < chain.size(); ++i) {
      const auto step = find_step(chain[i + 1], chain[i]);
      if (!step) return undo(taken), false;
      taken.push_back({step->set, step->shard, chain[i + 1]});
      take(*step);
    }
    return true;
  }

  void undo(const std::vector<Step>& taken) {
    for (auto step = taken.rbegin(); step != taken.rend(); ++step) {
      take(*step);
      moves_.pop_back();
      moves_.pop_back();
    }
  }

  const std::vector<PlacementDrive>& drives_;
  const std::uint64_t seed_;
  const Spread spread_;
  std::vector<std::vector<std::size_t>> members_;  // Drives by set and shard. kNone if not in `drives_`.
  std::vector<SetId> ids_;
  std::vector<bool> busy_, wants_own_drives_;
  std::vector<std::size_t> places_;                // By drive.
  std::vector<std::vector<std::size_t>> sets_of_;  // By drive: once for each shard.
  std::vector<double> shares_;
  std::vector<PlannedMove> moves_;
};

}  // namespace

std::vector<double> fair_shares(const std::vector<PlacementDrive>& drives, erasure::Shape shape, std::size_t sets) {
  const Spread spread(drives, shape);
  std::vector<double> shares(drives.size());
  if (!spread.possible()) return shares;
  const auto most = [sets](std::size_t of_a_set) { return static_cast<double>(sets * of_a_set); };
  std::vector<Portion> zones;
  for (const auto& zone : spread.zones) zones.push_back({.weight = zone.weight, .most = most(zone.most)});
  share_out(zones, most(shape.total()));
  for (std::size_t zone = 0; zone < zones.size(); ++zone) {
    std::vector<Portion> domains(spread.domains.size());
    for (std::size_t i = 0; i < domains.size(); ++i) {
      const auto& domain = spread.domains[i];
      if (domain.zone == zone) domains[i] = {.weight = domain.weight, .most = most(domain.most)};
    }
    share_out(domains, zones[zone].share);
    for (std::size_t domain = 0; domain < domains.size(); ++domain) {
      if (domains[domain].share <= 0) continue;
      std::vector<Portion> own(drives.size());
      const double most_on_a_drive = most(spread.domains[domain].most_on_a_drive);
      for (std::size_t i = 0; i < drives.size(); ++i) {
        if (spread.domain_of[i] == domain && !drives[i].leaving) own[i] = {drives[i].weight, most_on_a_drive};
      }
      share_out(own, domains[domain].share);
      for (std::size_t i = 0; i < drives.size(); ++i) shares[i] += own[i].share;
    }
  }
  return shares;
}

std::vector<PlannedMove> plan_moves(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                    const std::vector<BalanceSet>& sets, std::uint64_t seed, std::size_t most) {
  if (drives.empty() || sets.empty()) return {};
  return Balancer(drives, shape, sets, seed).plan(most);
}

std::vector<std::vector<DriveIndex>> deal_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                               std::size_t count, std::uint64_t seed) {
  auto places = place_sets(drives, shape, count, seed);
  if (drives.size() > kLevelledDrivesMax) return places;
  std::vector<BalanceSet> sets;
  for (const auto& members : places) sets.push_back({SetId{static_cast<std::uint32_t>(sets.size())}, members});
  for (const auto& move : plan_moves(drives, shape, sets, seed, SIZE_MAX)) places[move.set.value][move.shard] = move.to;
  return places;
}

}  // namespace firn::server
