#include "firn/admin/status_metrics.h"

#include <algorithm>
#include <string>

#include "process_usage.h"

namespace firn::server {

void StatusMetrics::Follower::follow(std::uint64_t count) {
  counter_.add(count < seen_ ? count : count - seen_);
  seen_ = count;
}

StatusMetrics::StatusMetrics(MetricRegistry& registry)
    : registry_(registry),
      repaired_(registry.counter("firn_repaired_extents_total", "Extents that this node made whole again")),
      failed_(registry.counter("firn_repair_failures_total", "Repairs of an extent that failed; they are tried again")),
      repaired_bytes_(registry.counter("firn_repaired_bytes_total", "Size of the extents that this node repaired")),
      cpu_ms_(registry.counter("firn_process_cpu_milliseconds_total", "CPU time of firnd, without table workers")) {}

void StatusMetrics::show(const StatusReading& reading) {
  const auto drives = [this](const char* state) -> Gauge& {
    return registry_.gauge("firn_drives", "Drives of the cluster, by whether they are written to", {{"state", state}});
  };
  drives("in").set(reading.drives_in);
  drives("out").set(reading.drives_out);
  registry_.gauge("firn_write_quorum", "Whether enough drives are in for writes").set(reading.write_quorum ? 1 : 0);
  show_drives(reading.drives);
  repaired_.follow(reading.repair.extents_repaired);
  repaired_bytes_.follow(reading.repair.bytes_repaired);
  failed_.follow(reading.repair.repairs_failed);
  registry_.gauge("firn_repair_failing_extents", "Extents whose latest repair on this node failed")
      .set(static_cast<std::int64_t>(reading.repair.extents_failing));
  for (std::size_t i = 0; i < reading.groups.size(); ++i) {
    const MetricLabels group{{"group", std::to_string(i)}};
    registry_.gauge("firn_metadata_leads", "Whether this node leads the metadata group", group)
        .set(reading.groups[i].leads ? 1 : 0);
    registry_.gauge("firn_metadata_has_leader", "Whether this node knows who leads the metadata group", group)
        .set(reading.groups[i].has_leader ? 1 : 0);
    registry_.gauge("firn_metadata_applied_index", "The last log entry that this node has applied", group)
        .set(static_cast<std::int64_t>(reading.groups[i].applied_index));
    registry_.gauge("firn_metadata_log_bytes", "Size of the group's log on this node", group)
        .set(static_cast<std::int64_t>(reading.groups[i].log_bytes));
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
    shown.written_bytes.follow(drive.written_bytes);
    shown.read_bytes.follow(drive.read_bytes);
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
  DriveRow& shown = row(drive);
  shown.capacity_bytes.set(static_cast<std::int64_t>(usage.capacity_bytes));
  shown.free_bytes.set(static_cast<std::int64_t>(free_bytes(usage)));
}

void StatusMetrics::set_or_unset(const char* name, const char* help, bool known, std::uint64_t value,
                                 const MetricLabels& labels) {
  Gauge& gauge = registry_.gauge(name, help, labels);
  if (known) {
    gauge.set(static_cast<std::int64_t>(value));
  } else {
    gauge.unset();
  }
}

void StatusMetrics::show_capacity(const std::optional<Capacity>& capacity) {
  const Capacity space = capacity.value_or(Capacity{});
  set_or_unset("firn_usable_bytes", "Space for objects on the drives that are in, without parity", capacity.has_value(),
               space.usable_bytes);
  set_or_unset("firn_usable_free_bytes", "The free part of the usable space", capacity.has_value(),
               space.usable_free_bytes);
}

void StatusMetrics::show_stored(const std::optional<StoredTotals>& stored) {
  const StoredTotals totals = stored.value_or(StoredTotals{});
  const bool known = stored.has_value();
  const auto show = [&](const std::string& kind, std::uint64_t versions, std::uint64_t bytes) {
    const MetricLabels label(1, {"kind", kind});
    set_or_unset("firn_stored_versions", "Versions in all buckets", known, versions, label);
    set_or_unset("firn_stored_bytes", "Size of the versions in all buckets", known, bytes, label);
  };
  set_or_unset("firn_buckets", "Buckets of the cluster", known, totals.buckets);
  show("current", totals.used.objects, totals.used.bytes);
  show("noncurrent", totals.used.noncurrent_versions, totals.used.noncurrent_bytes);
  show("delete_marker", totals.used.delete_markers, 0);
}

void StatusMetrics::show_process() {
  cpu_ms_.follow(static_cast<std::uint64_t>(process_cpu_seconds() * 1000));
  registry_.gauge("firn_process_start_seconds", "Start of firnd, in Unix time").set(process_start_ms() / 1000);
  const auto resident = process_resident_bytes();
  set_or_unset("firn_process_resident_bytes", "Resident memory of firnd", resident.has_value(), resident.value_or(0));
}

void StatusMetrics::show_counts(const std::optional<Counts>& counts) {
  const auto show = [&](const char* name, const char* help, std::uint64_t Counts::* count) {
    set_or_unset(name, help, counts.has_value(), counts.value_or(Counts{}).*count);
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
      .damaged_records = Follower(
          registry_.counter("firn_drive_damaged_records_total", "Records of the drive that were found damaged", label)),
      .written_bytes =
          Follower(registry_.counter("firn_drive_written_bytes_total", "Shard bytes written to the drive", label)),
      .read_bytes =
          Follower(registry_.counter("firn_drive_read_bytes_total", "Shard bytes read from the drive", label))};
  made.capacity_bytes.unset();  // Until the drive has answered.
  made.free_bytes.unset();
  return drives_.emplace(drive, made).first->second;
}

}  // namespace firn::server
