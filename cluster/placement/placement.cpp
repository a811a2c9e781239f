#include "firn/placement/placement.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string_view>
#include <tuple>

#include "firn/base/assert.h"

namespace firn::server {

std::uint64_t mixed(std::uint64_t value) {
  value += 0x9E3779B97F4A7C15ULL;
  value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9ULL;
  value = (value ^ (value >> 27)) * 0x94D049BB133111EBULL;
  return value ^ (value >> 31);
}

namespace {

std::size_t divided_up(std::size_t count, std::size_t by) { return (count + by - 1) / by; }

class Placer {
 public:
  Placer(const std::vector<PlacementDrive>& drives, erasure::Shape shape, std::uint64_t seed)
      : shape_(shape),
        seed_(seed),
        spread_(drives, shape),
        zones_(spread_.zones.size()),
        nodes_(spread_.domains.size()) {
    const double heaviest = std::ranges::max_element(drives, {}, &PlacementDrive::weight)->weight;
    for (const auto& drive : drives) {
      // Integers, because they compare exactly.
      const auto weight = static_cast<std::uint64_t>(std::ceil(drive.weight / heaviest * kHeaviest));
      const std::size_t node = spread_.domain_of[drives_.size()];
      drives_.push_back({.index = drive.index, .load = {.weight = weight}});
      nodes_[node].weight += weight;
      zones_[spread_.domains[node].zone].weight += weight;
    }
  }

  std::vector<DriveIndex> next_set() {
    ++set_;
    std::vector<std::size_t> chosen;
    for (std::size_t shard = 0; shard < shape_.total(); ++shard) chosen.push_back(choose());
    // The data shards come first, and go to the drives with the lowest share of data shards.
    std::ranges::stable_sort(chosen, {}, [this](std::size_t drive) { return data_order(drive); });
    std::vector<DriveIndex> members;
    for (std::size_t shard = 0; shard < chosen.size(); ++shard) {
      const std::size_t drive = chosen[shard];
      if (shard < shape_.data) ++drives_[drive].data_shards;
      drives_[drive].load.in_set = node_of(drive).in_set = zone_of(drive).in_set = 0;
      members.push_back(drives_[drive].index);
    }
    return members;
  }

 private:
  struct Load {
    std::uint64_t weight = 0;
    std::uint64_t shards = 0;  ///< Over all sets so far.
    std::size_t in_set = 0;    ///< Shards of the set being placed.
    /// By weight, so that a node with more drives, or larger ones, carries more.
    std::uint64_t relative() const { return shards * kScale / weight; }
    void add() { ++shards, ++in_set; }
  };
  struct Drive {
    DriveIndex index;
    Load load;
    std::uint64_t data_shards = 0;  ///< How many of its shards are data shards.
  };

  Load& node_of(std::size_t drive) { return nodes_[spread_.domain_of[drive]]; }
  Load& zone_of(std::size_t drive) { return zones_[spread_.domains[spread_.domain_of[drive]].zone]; }

  std::uint64_t chance(std::size_t drive) const {
    return mixed(seed_ ^ mixed(set_ * 0x10001 + std::uint64_t{drives_[drive].index.value}));
  }

  /// Chooses the drive that spreads the set widest. Ties go to the least loaded, and then at random, so that each drive
  /// shares sets with many others.
  std::size_t choose() {
    const auto order = [this](std::size_t i) {
      const Load &zone = zone_of(i), &node = node_of(i), &drive = drives_[i].load;
      const auto& bounds = spread_.domains[spread_.domain_of[i]];
      const bool full = node.in_set >= bounds.most || zone.in_set >= spread_.zones[bounds.zone].most;
      return std::tuple(full, zone.in_set, node.in_set, drive.in_set, zone.relative(), node.relative(),
                        drive.relative(), chance(i));
    };
    std::size_t best = 0;
    auto least = order(best);
    for (std::size_t i = 1; i < drives_.size(); ++i) {
      const auto found = order(i);
      if (found < least) std::tie(least, best) = std::tuple(found, i);
    }
    drives_[best].load.add();
    node_of(best).add();
    zone_of(best).add();
    return best;
  }

  std::tuple<std::uint64_t, std::uint64_t> data_order(std::size_t drive) const {
    return {drives_[drive].data_shards * kScale / drives_[drive].load.shards, chance(drive)};
  }

  static constexpr double kHeaviest = 1'000;
  static constexpr std::uint64_t kScale = 1'000'000'000;
  const erasure::Shape shape_;
  const std::uint64_t seed_;
  const Spread spread_;
  std::uint64_t set_ = 0;
  std::vector<Load> zones_;
  std::vector<Load> nodes_;
  std::vector<Drive> drives_;
};

}  // namespace

std::size_t nodes_needed(erasure::Shape shape) { return divided_up(shape.total(), shape.parity); }

bool domains_suffice(std::size_t domains, erasure::Shape shape) {
  return shape.parity > 0 && domains >= nodes_needed(shape);
}

erasure::Shape narrow_shape(erasure::Shape shape) {
  const auto parity =
      static_cast<std::uint8_t>(std::min<std::size_t>(erasure::kParityShardsMax, divided_up(shape.total(), 2)));
  return {std::min<std::uint8_t>(parity, shape.total() - parity), parity};
}

Spread::Spread(const std::vector<PlacementDrive>& drives, erasure::Shape shape) {
  std::map<std::string_view, std::size_t> domain_numbers, zone_numbers;
  for (const auto& drive : drives) {
    const auto [zone, new_zone] = zone_numbers.emplace(drive.zone, zones.size());
    if (new_zone) zones.emplace_back();
    const auto [domain, new_domain] = domain_numbers.emplace(drive.domain, domains.size());
    if (new_domain) domains.push_back({.zone = zone->second});
    domain_of.push_back(domain->second);
    if (drive.leaving) continue;
    Domain& taking = domains[domain->second];
    if (taking.drives++ == 0) ++zones[taking.zone].domains;
    taking.weight += drive.weight;
    zones[taking.zone].weight += drive.weight;
    possible_ = true;
  }
  if (possible_) bound(shape);
}

void Spread::bound(erasure::Shape shape) {
  std::size_t taking_zones = 0, taking_domains = 0;
  for (const Zone& zone : zones) {
    taking_zones += zone.domains > 0 ? 1 : 0;
    taking_domains += zone.domains;
  }
  std::size_t per_zone = divided_up(shape.total(), taking_zones);
  std::size_t per_domain = per_zone;
  if (per_zone > shape.parity) {
    per_domain = divided_up(shape.total(), taking_domains);
    const auto room = [&] {
      std::size_t sum = 0;
      for (const Zone& zone : zones) sum += std::min(per_zone, per_domain * zone.domains);
      return sum;
    };
    while (room() < shape.total()) ++per_zone;
  }
  for (Zone& zone : zones) zone.most = std::min(per_zone, per_domain * zone.domains);
  for (Domain& domain : domains) {
    if (domain.drives == 0) continue;
    const Zone& zone = zones[domain.zone];
    domain.most = divided_up(zone.most, zone.domains);
    domain.most_on_a_drive = divided_up(domain.most, domain.drives);
  }
}

std::vector<std::vector<DriveIndex>> place_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape,
                                                std::size_t count, std::uint64_t seed) {
  FIRN_ASSERT(!drives.empty());
  Placer placer(drives, shape, seed);
  std::vector<std::vector<DriveIndex>> sets;
  for (std::size_t i = 0; i < count; ++i) sets.push_back(placer.next_set());
  return sets;
}

}  // namespace firn::server
