#include "firn/admin/status_metrics.h"

#include <algorithm>
#include <string>

namespace firn::server {

void StatusMetrics::Follower::follow(std::uint64_t count) {
  counter_.add(count < seen_ ? count : count - seen_);
  seen_ = count;
}

StatusMetrics::StatusMetrics(MetricRegistry& registry)
    : registry_(registry),
      repaired_(registry.counter("firn_repaired_extents_total", "Extents that this node made whole again")),
      failed_(
          registry.counter("firn_repair_failures_total", "Repairs of an extent that failed; they are tried again")) {}

void StatusMetrics::show(const StatusReading& reading) {
  const auto drives = [this](const char* state) -> Gauge& {
    return registry_.gauge("firn_drives", "Drives of the cluster, by whether they are written to", {{"state", state}});
  };
  drives("in").set(reading.drives_in);
  drives("out").set(reading.drives_out);
  registry_.gauge("firn_write_quorum", "Whether enough drives are in for writes").set(reading.write_quorum ? 1 : 0);
  show_drives(reading.drives);
  repaired_.follow(reading.repair.extents_repaired);
  failed_.follow(reading.repair.repairs_failed);
  registry_.gauge("firn_repair_failing_extents", "Extents whose latest repair on this node failed")
      .set(static_cast<std::int64_t>(reading.repair.extents_failing));
  for (std::size_t i = 0; i < reading.groups.size(); ++i) {
    const MetricLabels group{{"group", std::to_string(i)}};
    registry_.gauge("firn_metadata_leads", "Whether this node leads the metadata group", group)
        .set(reading.groups[i].leads ? 1 : 0);
    registry_.gauge("firn_metadata_has_leader", "Whether this node knows who leads the metadata group", group)
        .set(reading.groups[i].has_leader ? 1 : 0);
  }
  if (!reading.nodes) return;
  const auto nodes = [this](const char* state) -> Gauge& {
    return registry_.gauge("firn_nodes", "Nodes of the cluster, by whether this one reaches them", {{"state", state}});
  };
  nodes("reached").set(reading.nodes->reached);
  nodes("lost").set(reading.nodes->lost);
  registry_.gauge("firn_clock_difference_seconds", "Between this node's clock and another's, at most")
      .set(reading.nodes->clocks_apart_seconds);
}

void StatusMetrics::show_drives(const std::vector<StatusReading::Drive>& drives) {
  for (const auto& drive : drives) {
    DriveRow& shown = row(drive.index);
    shown.in.set(drive.in ? 1 : 0);
    shown.damaged_records.follow(drive.damaged_records);
  }
  for (auto& [index, shown] : drives_) {
    const auto drive = std::ranges::find(drives, index, &StatusReading::Drive::index);
    if (drive == drives.end()) shown.in.unset();  // Retired: nobody is to be woken by it.
    if (drive != drives.end() && drive->well) continue;
    shown.capacity_bytes.unset();
    shown.free_bytes.unset();
  }
}

void StatusMetrics::show_space(DriveIndex drive, const volume::DriveUsage& usage) {
  const std::uint64_t used = std::min(usage.allocated_bytes, usage.capacity_bytes);
  DriveRow& shown = row(drive);
  shown.capacity_bytes.set(static_cast<std::int64_t>(usage.capacity_bytes));
  shown.free_bytes.set(static_cast<std::int64_t>(usage.capacity_bytes - used));
}

void StatusMetrics::show_counts(const std::optional<Counts>& counts) {
  const auto show = [&](const char* name, const char* help, std::uint64_t Counts::* count) {
    Gauge& gauge = registry_.gauge(name, help);
    if (counts) {
      gauge.set(static_cast<std::int64_t>((*counts).*count));
    } else {
      gauge.unset();
    }
  };
  show("firn_objects_below_full_redundancy", "Objects with a shard that is missing or on a drive that is out",
       &Counts::below_full_redundancy);
  show("firn_objects_unreadable", "Objects with too few usable shards to be read", &Counts::unreadable);
  show("firn_objects_lost", "Objects that stay unreadable even if every drive returns", &Counts::lost);
  show("firn_repair_queued_extents", "Extents in the repair queue", &Counts::queued_extents);
}

StatusMetrics::DriveRow& StatusMetrics::row(DriveIndex drive) {
  const auto found = drives_.find(drive);
  if (found != drives_.end()) return found->second;
  const MetricLabels label{{"drive", std::to_string(drive.value + 1)}};  // People count from one.
  const DriveRow made{
      .in = registry_.gauge("firn_drive_in", "Whether a drive of this node is written to", label),
      .capacity_bytes = registry_.gauge("firn_drive_capacity_bytes", "What objects may take on the drive", label),
      .free_bytes = registry_.gauge("firn_drive_free_bytes", "What of it is free", label),
      .damaged_records = Follower(registry_.counter("firn_drive_damaged_records_total",
                                                    "Records of the drive that were found damaged", label))};
  made.capacity_bytes.unset();  // Until the drive has answered.
  made.free_bytes.unset();
  return drives_.emplace(drive, made).first->second;
}

}  // namespace firn::server
