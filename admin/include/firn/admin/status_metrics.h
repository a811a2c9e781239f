#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/metrics.h"
#include "firn/maintenance/maintenance.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// What this node knows at one moment without asking anybody: the part of `firn status` that people are woken by.
struct StatusReading {
  struct Drive {
    DriveIndex index;
    bool in = false;
    bool well = false;                  ///< It is there, and no write to it has failed.
    std::uint64_t damaged_records = 0;  ///< Since it was opened.
  };
  struct Group {
    bool leads = false;
    bool has_leader = false;
  };
  struct Nodes {
    std::int64_t reached = 0, lost = 0;
    std::int64_t clocks_apart_seconds = 0;  ///< This node's and that of another, at most.
  };
  bool write_quorum = false;
  std::int64_t drives_in = 0, drives_out = 0;  ///< Of the whole cluster.
  std::vector<Drive> drives;                   ///< This node's.
  objects::Repair::Progress repair;
  std::vector<Group> groups;   ///< Of metadata.
  std::optional<Nodes> nodes;  ///< Not on one machine by itself.
};

/// Tells it as metrics. docs/operations/monitoring.md has a line for each.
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
  };
  /// Without counts the metrics are left out: an old value could be a false zero.
  void show_counts(const std::optional<Counts>& counts);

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
    Follower damaged_records;
  };
  DriveRow& row(DriveIndex drive);
  void show_drives(const std::vector<StatusReading::Drive>& drives);

  MetricRegistry& registry_;
  Follower repaired_;
  Follower failed_;
  std::map<DriveIndex, DriveRow> drives_;
};

}  // namespace firn::server
