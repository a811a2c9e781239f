#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "firn/jobs/job.h"
#include "firn/maintenance/backup_holds.h"
#include "firn/maintenance/maintenance.h"

namespace firn::objects {

/// Garbage collection: deletes extents from the drives after they lose their last reference. Waits for a grace period,
/// and for all readers that may have looked them up. Such readers are reported within the grace period. An
/// extent that a metadata backup holds stays in the queue.
///
/// The grace period ends by the entry's timestamp, or once the entry has been observed in the queue for that long.
/// Metadata time is monotonic, so one node with a fast clock can make all later entries look recent.
///
/// Durability: a free queue entry is dropped only after every drive's index has flushed the removal, so a crash repeats
/// removals, which are idempotent, and loses none. A drive that is in but fails to delete, or went out recently, blocks
/// only its own sets. A drive that is out for longer is skipped, and a full orphan sweep of it is recorded as due
/// before any entry that it may miss is dropped. If it returns before the entry is dropped, its sweep may already have
/// passed the extent. But its return changes the map version, under which nothing is dropped until that drive has
/// received the removal.
class Reclaimer {
 public:
  static constexpr std::string_view kJobName = "reclaim";

  struct Options {
    std::chrono::milliseconds grace;
    std::chrono::milliseconds absence_patience;
  };
  /// Records that all of a drive must be swept.
  using SweepAgain = std::function<Task<>(DriveIndex)>;
  Reclaimer(MaintenanceContext context, Options options, SweepAgain sweep_again);
  jobs::Job job();
  /// The drive was marked in, and receives all further removals. On io thread 0.
  void drive_returned(DriveIndex drive) { absences_.erase(drive); }

 private:
  /// One list, removal and flush: enough to amortise an index flush, little enough to stay responsive.
  static constexpr std::size_t kBatch = 1'000;
  /// The most entries that are listed to find the end of the queue: 5 MB.
  static constexpr std::size_t kListMax = 100'000;

  /// A metadata group's free queue, whose entries count up.
  struct Queue {
    std::uint64_t aged = 0;  ///< Entries up to this one have been queued for the grace period.
    std::uint64_t seen = 0;  ///< The last entry at `seen_at`.
    std::optional<std::chrono::steady_clock::time_point> seen_at;
    /// These holds cover all remaining entries up to `held_through`, so a step need not list them again.
    BackupHolds holds;
    std::uint64_t held_through = 0;
  };
  /// The state of one step's pass over a queue.
  struct Walk {
    metadata::GroupId group;
    std::set<SetId> blocked;   ///< Sets with a drive that is in but fails to delete, or went out recently.
    std::uint64_t after = 0;   ///< The last entry handled, whether dropped or blocked.
    bool looks_young = false;  ///< The last listing ended at an entry with a future timestamp.
    bool warned = false;
  };
  /// Tracks a drive that is out.
  struct Absence {
    std::chrono::steady_clock::time_point since;
    bool noted = false;  ///< Its sweep is recorded as due.
  };
  /// An entry is due if it is old by its timestamp or by its place in the queue, and no reader may need it.
  struct Horizon {
    UnixMs freed_ms = 0;
    std::uint64_t aged = 0;
    std::uint64_t reads_since = 0;
    BackupHolds holds = {};
  };
  /// The extents that can be deleted, and their queue positions.
  struct Due {
    volume::ExtentsBySet extents;
    std::map<SetId, std::vector<std::uint64_t>> sequences;
    std::uint64_t last = 0;  ///< The last entry that is due, even if blocked. 0 if none.
  };

  Task<jobs::Outcome> step(jobs::Run& run);
  Task<> reclaim(metadata::Client& metadata, Queue& queue, Walk& walk);
  /// Whether another batch may find something.
  Task<bool> reclaim_batch(metadata::Client& metadata, Queue& queue, Walk& walk);
  /// The active holds. If space is short and they keep one of `freed`, they yield.
  Task<BackupHolds> read_holds(const std::vector<metadata::FreedExtent>& freed);
  bool lacks_space() const { return context_.lacks_space && context_.lacks_space(); }
  Due find_due(const std::vector<metadata::FreedExtent>& freed, const Horizon& horizon, Walk& walk) const;
  /// Returns the entries that were removed from all drives.
  Task<std::vector<std::uint64_t>> remove(Due due, Walk& walk);
  void block_those_without_a_drive(const volume::ClusterMap& map, Walk& walk);
  bool is_long(const Absence& absence) const;
  Task<> note_absences();

  MaintenanceContext context_;
  const Options options_;
  const SweepAgain sweep_again_;
  std::map<DriveIndex, Absence> absences_;
  std::map<metadata::GroupId, Queue> queues_;
  std::uint64_t reclaimed_ = 0;  ///< Extents, in the current step.
  jobs::Run* run_ = nullptr;     ///< Set during a step.
};

}  // namespace firn::objects
