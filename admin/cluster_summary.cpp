#include "firn/admin/cluster_summary.h"

#include <algorithm>
#include <bit>

namespace firn::server {

void add_bucket(StoredTotals& totals, const metadata::BucketUsage& used) {
  ++totals.buckets;
  metadata::BucketUsage& sum = totals.used;
  sum.objects += used.objects;
  sum.bytes += used.bytes;
  sum.uploads += used.uploads;
  sum.noncurrent_versions += used.noncurrent_versions;
  sum.noncurrent_bytes += used.noncurrent_bytes;
  sum.delete_markers += used.delete_markers;
  sum.tiered_versions += used.tiered_versions;
  sum.tiered_bytes += used.tiered_bytes;
}

std::vector<ClusterSummary::Set> summarize_sets(const volume::ClusterMap& map,
                                                const std::optional<std::set<DriveIndex>>& healing) {
  std::vector<ClusterSummary::Set> sets;
  for (const auto& [id, set] : map.sets) {
    const volume::WriteQuorum quorum = volume::write_quorum(map, set);
    const auto online = static_cast<unsigned>(std::popcount(quorum.available));
    ClusterSummary::Set row{.id = id,
                            .shards_online = online,
                            .read_quorum = set.shape.data,
                            .write_quorum = quorum.required,
                            .healthy = set.open ? quorum.reachable() : online >= set.shape.data};
    if (healing) {
      const auto is_member = [&members = set.members](DriveIndex drive) {
        return std::ranges::count(members, drive) > 0;
      };
      row.healing_drives = static_cast<unsigned>(std::ranges::count_if(*healing, is_member));
    }
    sets.push_back(row);
  }
  return sets;
}

std::optional<Capacity> capacity_of(const volume::ClusterMap& map, const DriveSpaces& spaces,
                                    const FileSystemNumbers& file_systems, erasure::Shape shape) {
  Capacity capacity;
  std::set<std::size_t> counted;
  for (const auto& [index, entry] : map.drives) {
    if (!map.is_in(index) || entry.for_metadata) continue;
    const auto space = spaces.find(index);
    if (space == spaces.end()) return std::nullopt;
    const std::uint64_t free = free_bytes(space->second);
    capacity.raw_bytes += space->second.capacity_bytes - free;
    const auto number = file_systems.find(index);
    if (number == file_systems.end() || counted.insert(number->second).second) capacity.raw_free_bytes += free;
  }
  capacity.raw_bytes += capacity.raw_free_bytes;
  capacity.usable_bytes = capacity.raw_bytes / shape.total() * shape.data;
  capacity.usable_free_bytes = capacity.raw_free_bytes / shape.total() * shape.data;
  return capacity;
}

Task<ClusterSummary::Usage> count_usage(metadata::Client& metadata) {
  constexpr std::size_t kPage = 1'000;
  ClusterSummary::Usage usage;
  std::string after;
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await metadata.list_buckets(after, "", kPage));
    more = page.size() == kPage;
    for (const auto& bucket : page) {
      after = bucket.name;
      const auto used = co_await metadata.usage(bucket.id);
      if (used.code() == Errc::no_such_bucket) continue;  // Deleted since the listing.
      if (!used) co_return used.error();
      add_bucket(usage.totals, *used);
      if (usage.listed_buckets.size() < ClusterSummary::kListedBucketsMax) {
        usage.listed_buckets.emplace_back(bucket.name, *used);
      }
    }
  }
  usage.counted = std::chrono::steady_clock::now();
  co_return usage;
}

}  // namespace firn::server
