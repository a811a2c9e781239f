#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/admin/status_metrics.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"
#include "firn/metadata/client.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

using DriveSpaces = std::map<DriveIndex, volume::DriveUsage>;

/// The status watch's latest knowledge. An absent value is unknown.
struct ClusterSummary {
  using Time = std::chrono::steady_clock::time_point;
  /// One scrape of more buckets would take megabytes. MinIO reports 100.
  static constexpr std::size_t kListedBucketsMax = 1'000;

  struct Set {
    SetId id;
    unsigned shards_online = 0, read_quorum = 0, write_quorum = 0;
    bool healthy = false;  ///< It has its write quorum; a closed set needs only its read quorum.
    std::optional<unsigned> healing_drives = {};
  };
  struct Usage {
    StoredTotals totals;
    std::vector<std::pair<std::string, metadata::BucketUsage>> listed_buckets;  ///< The first by name.
    Time counted;
  };

  StatusReading reading;
  bool ready = false;
  unsigned write_quorum_shards = 0;
  std::vector<Set> sets;
  DriveSpaces spaces;  ///< For the drives of all nodes.
  std::optional<Capacity> capacity;
  std::optional<Usage> usage;
  std::optional<Time> last_repair;  ///< The poll that last found an extent repaired by this node.
};

/// `healing`: the drives that wait for repair, if they are known.
std::vector<ClusterSummary::Set> summarize_sets(const volume::ClusterMap& map,
                                                const std::optional<std::set<DriveIndex>>& healing);

/// A number for each drive, which is equal for drives that share a file system.
using FileSystemNumbers = std::map<DriveIndex, std::size_t>;

/// The capacity of the drives that are in. Absent until each of them has reported its space. Each drive reports all
/// the free space of its file system, so that counts once. A drive without a number has a file system of its own.
std::optional<Capacity> capacity_of(const volume::ClusterMap& map, const DriveSpaces& spaces,
                                    const FileSystemNumbers& file_systems, erasure::Shape shape);

void add_bucket(StoredTotals& totals, const metadata::BucketUsage& used);
/// Reads the usage of every bucket, one after the other.
Task<ClusterSummary::Usage> count_usage(metadata::Client& metadata);

}  // namespace firn::server
