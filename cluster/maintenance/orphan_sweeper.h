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

/// Finds extents that no metadata refers to: what a crash between shards and commit leaves, what uploads that broke off
/// leave, and what a drive that was out still holds of extents freed meanwhile. Only extents of closed leases without a
/// holder are orphans, so a slow upload is safe however slow it is.
///
/// Each drive is walked in extent order from the lease where its last finished walk ended, up to the first lease that
/// is still open: once at the start, and again when leases were closed since. A drive that missed removals, or was
/// replaced, is walked whole. Each metadata group has leases of its own, and so walks of its own.
///
/// While a node is away, what it had open stays open, and walks go on above that without being recorded. No write that
/// it may still be at loses anything: what is under an open lease is needed, as metadata says, and a lease that is
/// closed never opens again. Under a closed one no extent gets its first holder, so what was once an orphan stays one.
class OrphanSweeper {
 public:
  static constexpr std::string_view kJobName = "orphan-sweep";
  /// Between walks over the same leases while a node is away. Each looks at all that was written since, to find only
  /// what was left by nodes that were away themselves for a while.
  static constexpr std::chrono::hours kAheadPause{24};

  explicit OrphanSweeper(MaintenanceContext context, std::size_t records_per_list = 1'000);
  jobs::Job job();
  /// All of the drive is to be walked again. Recorded when it returns. On io thread 0.
  Task<> sweep_again(DriveIndex drive);
  /// Others may have recorded that the drive is to be walked again. On io thread 0.
  void look_again(DriveIndex drive);

 private:
  struct Progress {
    LeaseId swept_below;      ///< As recorded by this process; 0: what metadata says.
    std::uint64_t again = 0;  ///< Rises with each `sweep_again`: a walk begun before one ends nothing.
    LeaseId ahead_below;      ///< Walked while a node is away; not recorded.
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
  /// The same above what is recorded, while a node is away.
  Task<> sweep_ahead(Walk walk, LeaseId end);
  Task<> sweep_leases(volume::DriveService& service, LeaseId from, LeaseId end);
  /// Removes the orphans of one page of records under `end`, and moves `after` on. True when that was the last page.
  Task<bool> sweep_page(volume::DriveService& service, volume::RecordKey& after, LeaseId end);
  Task<> remove_orphans(volume::DriveService& service, std::vector<Found> found);

  MaintenanceContext context_;
  const std::size_t records_per_list_;
  std::map<Walk, Progress> progress_;
  std::uint64_t removed_ = 0;  ///< Orphans, in the current step.
  jobs::Run* run_ = nullptr;   ///< Of the current step.
};

}  // namespace firn::objects
