#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/metrics.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/model.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// This node's local status at one moment: the part of `firn status` that alerts are based on.
struct StatusReading {
  struct Drive {
    DriveIndex index;
    bool in = false;
    bool well = false;                  ///< It is there, and no write to it has failed.
    std::uint64_t damaged_records = 0;  ///< Since it was opened, as the next two.
    std::uint64_t written_bytes = 0, read_bytes = 0;
    std::string path = {};
  };
  struct Group {
    bool leads = false;
    bool has_leader = false;
    std::uint64_t applied_index = 0, log_bytes = 0;
  };
  struct Nodes {
    std::int64_t reached = 0, lost = 0;
    std::int64_t clocks_apart_seconds = 0;  ///< This node's and that of another, at most.
  };
  bool write_quorum = false;
  std::int64_t drives_in = 0, drives_out = 0;  ///< Cluster-wide.
  std::vector<Drive> drives;                   ///< This node's.
  objects::Repair::Progress repair;
  std::vector<Group> groups;   ///< The metadata groups.
  std::optional<Nodes> nodes;  ///< Not on one machine by itself.
};

/// The space of all drives that are in.
struct Capacity {
  std::uint64_t raw_bytes = 0, raw_free_bytes = 0;
  std::uint64_t usable_bytes = 0, usable_free_bytes = 0;  ///< Without the share of parity.
};

inline std::uint64_t free_bytes(const volume::DriveUsage& usage) {
  return usage.capacity_bytes - std::min(usage.allocated_bytes, usage.capacity_bytes);
}

/// More than 90 % are in use.
inline bool is_nearly_full(const volume::DriveUsage& usage) { return free_bytes(usage) < usage.capacity_bytes / 10; }

/// The sum of all buckets.
struct StoredTotals {
  std::uint64_t buckets = 0;
  metadata::BucketUsage used = {};
};

/// Publishes the status as metrics. docs/operations/metrics.md has a line for each.
///
/// Threads: one at a time. Memory: a row for each drive that this node has had.
class StatusMetrics {
 public:
  explicit StatusMetrics(MetricRegistry& registry);

  void show(const StatusReading& reading);
  /// Told until the drive is not well any more.
  void show_space(DriveIndex drive, const volume::DriveUsage& usage);
  /// Counts that need a metadata leader.
  struct Counts {
    std::uint64_t below_full_redundancy = 0, unreadable = 0, lost = 0;  ///< Objects.
    std::uint64_t queued_extents = 0;
    bool more_are_unreadable = false;
    bool operator==(const Counts&) const = default;
  };
  /// Without counts the metrics are left out: an old value could be a false zero.
  void show_counts(const std::optional<Counts>& counts);
  /// These two also leave their metrics out without a value.
  void show_capacity(const std::optional<Capacity>& capacity);
  void show_stored(const std::optional<StoredTotals>& stored);
  void show_process();

 private:
  /// Counts on with what is counted elsewhere, and begins at 0 there now and then: when a drive is opened again, or
  /// this node leads again.
  class Follower {
   public:
    explicit Follower(Counter& counter) : counter_(counter) {}
    void follow(std::uint64_t count);

   private:
    Counter& counter_;
    std::uint64_t seen_ = 0;
  };
  struct DriveRow {
    Gauge& in;
    Gauge& capacity_bytes;
    Gauge& free_bytes;
    Follower damaged_records, written_bytes, read_bytes;
  };
  void set_or_unset(const char* name, const char* help, bool known, std::uint64_t value,
                    const MetricLabels& labels = {});
  DriveRow& row(DriveIndex drive);
  void show_drives(const std::vector<StatusReading::Drive>& drives);

  MetricRegistry& registry_;
  Follower repaired_;
  Follower failed_;
  Follower repaired_bytes_;
  Follower cpu_ms_;
  std::map<DriveIndex, DriveRow> drives_;
};

}  // namespace firn::server
