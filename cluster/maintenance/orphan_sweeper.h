#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "firn/jobs/job.h"
#include "firn/maintenance/maintenance.h"

namespace firn::objects {

/// Finds extents that no metadata references. They are left by a crash between shard write and commit, by interrupted
/// uploads, and on drives that were out when extents were freed. Only an unreferenced extent of a closed lease is an
/// orphan, so even the slowest upload is safe.
///
/// Each drive is scanned in extent order, from the end of its last complete scan to the first open lease: at startup,
/// and again after leases are closed. A drive that missed removals or was replaced is scanned in full. Each metadata
/// group has its own leases and scans.
///
/// While a node is down, its leases stay open, and sweeps continue above them without recording progress. This cannot
/// harm its writes: the metadata reports every extent of an open lease as needed, and a closed lease never reopens. No
/// extent of a closed lease can get its first reference, so an orphan stays an orphan.
class OrphanSweeper {
 public:
  static constexpr std::string_view kJobName = "orphan-sweep";
  /// The pause between sweeps of the same leases while a node is down. Each scans everything written since, and finds
  /// only the leftovers of other nodes that were down for a while.
  static constexpr std::chrono::hours kAheadPause{24};

  explicit OrphanSweeper(MaintenanceContext context, std::size_t records_per_list = 1'000);
  jobs::Job job();
  /// Schedules a full sweep of the drive. Durable on return. On io thread 0.
  Task<> sweep_again(DriveIndex drive);
  /// Reloads the drive's sweep position, which another node may have reset. On io thread 0.
  void look_again(DriveIndex drive);

 private:
  struct Progress {
    LeaseId swept_below;      ///< As recorded by this process. 0: read it from the metadata.
    std::uint64_t again = 0;  ///< Counts `sweep_again` calls. A scan that predates one records no progress.
    LeaseId ahead_below;      ///< Swept while a node is down. Not persisted.
    std::optional<std::chrono::steady_clock::time_point> ahead_since;  ///< When all of that was walked last.
  };
  struct Found {
    ExtentId extent;
    bool may_be_pack = false;
  };
  using Walk = std::pair<DriveIndex, metadata::GroupId>;
  Task<jobs::Outcome> step(jobs::Run& run);
  /// Restarts all walks if they passed over packs that are no longer kept.
  Task<> revisit_packs(const volume::ClusterMap& map);
  /// Sweeps all drives for one metadata group, also after one has failed. Returns the first failure.
  Task<> sweep_group(const volume::ClusterMap& map, metadata::GroupId group);
  /// Null unless it is in.
  std::shared_ptr<volume::DriveService> find_in(DriveIndex drive) const;
  Task<> sweep(Walk walk, LeaseId end);
  /// The same above the recorded position, while a node is down.
  Task<> sweep_ahead(Walk walk, LeaseId end);
  Task<> sweep_leases(volume::DriveService& service, LeaseId from, LeaseId end);
  /// Removes the orphans of one page of records under `end`, and moves `after` on. True when that was the last page.
  Task<bool> sweep_page(volume::DriveService& service, volume::RecordKey& after, LeaseId end);
  Task<> remove_orphans(volume::DriveService& service, std::vector<Found> found, LeaseId end);

  MaintenanceContext context_;
  const std::size_t records_per_list_;
  std::map<Walk, Progress> progress_;
  std::uint64_t removed_ = 0;  ///< Orphans, in the current step.
  jobs::Run* run_ = nullptr;   ///< Set during a step.
};

}  // namespace firn::objects
