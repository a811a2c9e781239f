#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "firn/base/clock.h"
#include "firn/base/request_load.h"
#include "firn/base/runtime.h"
#include "firn/metadata/client.h"
#include "firn/volume/client.h"

namespace firn::jobs {
struct Job;
class Runner;
}  // namespace firn::jobs

namespace firn::objects {

/// The dependencies of the background workers. All outlive the workers.
struct MaintenanceContext {
  Runtime& runtime;
  metadata::Client& metadata;
  volume::Client& volumes;
  Clock& clock;
  /// The service of a drive, null when it is absent.
  std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> drive;
  /// The group's oldest lease under which extents are still being written.
  std::function<LeaseId(metadata::GroupId)> first_open_lease;
  /// Called before each orphan pass, at least once a minute. Empty if the leases are renewed elsewhere.
  std::function<Task<>()> renew_leases = {};
  /// The group's lowest free sequence number whose extents may still have readers. If empty, only the grace period
  /// protects readers.
  std::function<std::uint64_t(metadata::GroupId)> reads_since = {};
  /// Like `first_open_lease`, but ignoring nodes that have long been silent. 0: use only `first_open_lease`. May be
  /// empty if there are no other nodes.
  std::function<LeaseId(metadata::GroupId)> first_open_lease_heard = {};
  /// Whether this node repairs the drive's missing shards. May be empty if there are no other nodes.
  std::function<bool(DriveIndex)> repairs = {};
  /// Whether a drive is nearly full, so that the holds of backups must yield. May be empty.
  std::function<bool()> lacks_space = {};
};

/// Durably rewinds the drive's next orphan sweep to `from`, because records of that and later leases may have
/// reappeared. The drive must be out, or Maintenance stopped. Otherwise use its `sweep_again`.
Task<> sweep_again_from(metadata::Client& metadata, DriveIndex drive, LeaseId from);

/// Restores full redundancy to extents that are recorded as degraded or found damaged. In a cluster, each node rebuilds
/// the shards of its own drives.
///
/// Threads: any.
/// Durability: every step may be repeated after a crash; nothing is forgotten before its effect is durable.
class Repair {
 public:
  struct Options {
    /// This node's read rate limit for repair, which leaves most drive bandwidth to clients.
    std::uint64_t bytes_per_second = 200ULL << 20;
    /// How many stripes are in memory at once, each of 12 MiB at most while it is rebuilt.
    std::size_t stripes_at_once = 4;
    RequestLoad* yields_to = nullptr;  ///< Except for extents that have no redundancy left.
  };
  struct Progress {
    bool repairing = false;  ///< An extent is being rebuilt now.
    std::uint64_t extents_repaired = 0;
    std::uint64_t bytes_repaired = 0;  ///< The size of these extents, without parity.
    std::uint64_t bytes_per_second = 0;
    std::uint64_t repairs_failed = 0;
    std::uint64_t reports_dropped = 0;
    std::uint64_t extents_failing = 0;  ///< Their repair failed in the latest pass over the queue.
    std::uint64_t reports_pending = 0;  ///< Damage that was reported and is not recorded in the metadata yet.
  };

  /// The caller adds `job` to `runner`.
  static std::unique_ptr<Repair> make(MaintenanceContext context, Options options, jobs::Runner& runner);
  virtual ~Repair() = default;
  virtual jobs::Job job() = 0;
  /// A read or a scrub found it bad: it will be recorded as missing, and rebuilt.
  virtual void report(const volume::DamagedRecord& record) = 0;
  /// Wakes repair, because a drive was marked in or got a new shard slot.
  virtual void poke() = 0;
  virtual Progress progress() const = 0;
};

/// Garbage collection: reclaims the space of freed extents, and finds orphans left by crashes and interrupted uploads.
/// Runs on one node of a cluster.
///
/// Threads: io thread 0. With nothing to do it wakes about once a minute.
/// Durability: as Repair.
class Maintenance {
 public:
  struct Options {
    /// How long a freed extent stays at least: longer than it takes from reading a record until `reads_since` knows of
    /// the reader. A slower GET starts over or is cut.
    std::chrono::milliseconds reclaim_grace{30'000};
    /// How long the deletions in a set wait for a drive that is out, so that a restarted node does not miss them. A
    /// drive that is out for longer needs a full sweep when it returns, which takes hours.
    std::chrono::milliseconds absence_patience{std::chrono::minutes(5)};
  };

  /// The caller adds both jobs to `runner`.
  static std::unique_ptr<Maintenance> make(MaintenanceContext context, Options options, jobs::Runner& runner);
  virtual ~Maintenance() = default;
  virtual jobs::Job reclaim_job() = 0;
  virtual jobs::Job sweep_job() = 0;

  /// The drive may hold extents that were freed, whatever was recorded of it: all of it will be walked.
  virtual Task<> sweep_again(DriveIndex drive) = 0;
  /// Reports that a drive was marked in again.
  virtual void drive_returned(DriveIndex drive) = 0;
};

}  // namespace firn::objects
