#include "minio_metrics/samples.h"

#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <chrono>
#include <cstdlib>
#include <locale>
#include <string>
#include <utility>

#include "firn/kms/request_counters.h"
#include "process_usage.h"

namespace firn::server::minio_metrics {
namespace {

constexpr bool kCounter = true;
constexpr std::string_view kHealth = "/cluster/health", kSets = "/cluster/erasure-set",
                           kObjects = "/cluster/usage/objects", kBuckets = "/cluster/usage/buckets",
                           kRequests = "/api/requests", kDrive = "/system/drive", kProcess = "/system/process",
                           kMemory = "/system/memory";

/// The operations that MinIO names differently.
constexpr auto kApiNames = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"CreateBucket", "PutBucket"},
    {"CreateMultipartUpload", "NewMultipartUpload"},
    {"DeleteBucketReplication", "DeleteBucketReplicationConfig"},
    {"DeleteObjects", "DeleteMultipleObjects"},
    {"GetBucketAccelerateConfiguration", "GetBucketAccelerate"},
    {"GetBucketAcl", "GetBucketACL"},
    {"GetBucketLifecycleConfiguration", "GetBucketLifecycle"},
    {"GetBucketNotificationConfiguration", "GetBucketNotification"},
    {"GetBucketReplication", "GetBucketReplicationConfig"},
    {"GetObjectAcl", "GetObjectACL"},
    {"GetObjectLockConfiguration", "GetBucketObjectLockConfig"},
    {"ListObjects", "ListObjectsV1"},
    {"ListParts", "ListObjectParts"},
    {"PostObject", "PostPolicyBucket"},
    {"PutBucketAcl", "PutBucketACL"},
    {"PutBucketLifecycleConfiguration", "PutBucketLifecycle"},
    {"PutBucketNotificationConfiguration", "PutBucketNotification"},
    {"PutBucketReplication", "PutBucketReplicationConfig"},
    {"PutObjectAcl", "PutObjectACL"},
    {"PutObjectLockConfiguration", "PutBucketObjectLockConfig"},
    {"RestoreObject", "PostRestoreObject"},
    {"UploadPart", "PutObjectPart"},
    {"UploadPartCopy", "CopyObjectPart"},
});

MetricLabels api_labels(const Page& page, std::string_view operation) {
  const auto* const renamed = std::ranges::find(kApiNames, operation, &decltype(kApiNames)::value_type::first);
  const std::string name(renamed == kApiNames.end() ? operation : renamed->second);
  if (page.is_version_2()) return MetricLabels(1, {"api", boost::to_lower_copy(name, std::locale::classic())});
  return {{"name", name}, {"type", "s3"}};
}

double seconds_since(ClusterSummary::Time time) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - time).count();
}

void add_health(Page& page, const ClusterSummary& summary) {
  const StatusReading& reading = summary.reading;
  const auto add = [&page](const Metric& metric, std::int64_t value) { page.add(metric, static_cast<double>(value)); };
  add({kCluster, "cluster_health_status", kSets, "overall_health", "1 if this node is ready and has a write quorum"},
      summary.ready && reading.write_quorum ? 1 : 0);
  add({kCluster, "cluster_write_quorum", kSets, "overall_write_quorum", "Shards that a write must sync"},
      summary.write_quorum_shards);
  add({kCluster, "cluster_drive_online_total", kHealth, "drives_online_count", "Drives that are in"},
      reading.drives_in);
  add({kCluster, "cluster_drive_offline_total", kHealth, "drives_offline_count", "Drives that are out"},
      reading.drives_out);
  add({kCluster, "cluster_drive_total", kHealth, "drives_count", "Drives of the cluster"},
      reading.drives_in + reading.drives_out);
  const auto nodes = reading.nodes.value_or(StatusReading::Nodes{.reached = 1});
  add({kCluster | kNode, "cluster_nodes_online_total", kHealth, "nodes_online_count", "Nodes that this one reaches"},
      nodes.reached);
  add({kCluster | kNode, "cluster_nodes_offline_total", kHealth, "nodes_offline_count", "Unreachable nodes"},
      nodes.lost);
  if (summary.last_repair) {
    page.add({kCluster, "heal_time_last_activity_nano_seconds", {}, {}, "Time since this node repaired an extent"},
             seconds_since(*summary.last_repair) * 1e9);
  }
}

void add_set(Page& page, const ClusterSummary::Set& set) {
  const bool v2 = page.is_version_2();
  const MetricLabels labels{{v2 ? "pool" : "pool_id", "0"}, {v2 ? "set" : "set_id", std::to_string(set.id.value)}};
  const auto add = [&](std::string_view v2_name, std::string_view v3_name, std::string_view help, unsigned value) {
    const std::string name = "cluster_health_erasure_set_" + std::string(v2_name);
    page.add({kCluster, name, kSets, v3_name, help}, value, labels);
  };
  add("online_drives", "online_drives_count", "Shards of the set whose drive is in", set.shards_online);
  add("read_quorum", "read_quorum", "Shards that a read needs", set.read_quorum);
  add("write_quorum", "write_quorum", "Shards that a write needs", set.write_quorum);
  add("status", "health", "1 if the set has its quorum", set.healthy ? 1 : 0);
  if (set.healing_drives) {
    add("healing_drives", "healing_drives_count", "Drives of the set that wait for repair", *set.healing_drives);
  }
}

void add_capacity(Page& page, const Capacity& capacity) {
  const auto add = [&page](const std::string& name, std::string_view help, std::uint64_t bytes) {
    const std::string v2_name = "cluster_" + name;
    page.add_count({kCluster, v2_name, kHealth, name, help}, bytes);
  };
  add("capacity_raw_total_bytes", "Space for shards on the drives that are in", capacity.raw_bytes);
  add("capacity_raw_free_bytes", "The free part of the raw capacity", capacity.raw_free_bytes);
  add("capacity_usable_total_bytes", "The raw capacity without parity", capacity.usable_bytes);
  add("capacity_usable_free_bytes", "The free part of the usable capacity", capacity.usable_free_bytes);
}

std::uint64_t all_versions(const metadata::BucketUsage& used) {
  return used.objects + used.noncurrent_versions + used.delete_markers;
}

void add_usage(Page& page, const ClusterSummary::Usage& usage) {
  constexpr std::string_view kBytes = "Size of all versions", kCurrent = "Current versions without delete markers",
                             kVersions = "Versions and delete markers", kMarkers = "Delete markers",
                             kAge = "Time since the usage was read";
  const metadata::BucketUsage& all = usage.totals.used;
  page.add_count({kCluster, "cluster_bucket_total", kObjects, "buckets_count", "Buckets"}, usage.totals.buckets);
  page.add_count({kCluster, "cluster_usage_total_bytes", kObjects, "total_bytes", kBytes},
                 all.bytes + all.noncurrent_bytes);
  page.add_count({kCluster, "cluster_usage_object_total", kObjects, "count", kCurrent}, all.objects);
  page.add_count({kCluster, "cluster_usage_version_total", kObjects, "versions_count", kVersions}, all_versions(all));
  page.add_count({kCluster, "cluster_usage_deletemarker_total", kObjects, "delete_markers_count", kMarkers},
                 all.delete_markers);
  const double age = seconds_since(usage.counted);
  page.add({kCluster, "usage_last_activity_nano_seconds", {}, {}, kAge}, age * 1e9);
  page.add({kBucket, "bucket_usage_last_activity_nano_seconds", {}, {}, kAge}, age * 1e9);
  page.add({0, {}, kObjects, "since_last_update_seconds", kAge}, age);
  for (const auto& [name, used] : usage.listed_buckets) {
    const MetricLabels bucket(1, {"bucket", name});
    page.add_count({kBucket, "bucket_usage_total_bytes", kBuckets, "total_bytes", kBytes},
                   used.bytes + used.noncurrent_bytes, bucket);
    page.add_count({kBucket, "bucket_usage_object_total", kBuckets, "objects_count", kCurrent}, used.objects, bucket);
    page.add_count({kBucket, "bucket_usage_version_total", kBuckets, "versions_count", kVersions}, all_versions(used),
                   bucket);
    page.add_count({kBucket, "bucket_usage_deletemarker_total", kBuckets, "delete_markers_count", kMarkers},
                   used.delete_markers, bucket);
  }
}

void add_own_drives(Page& page, const ClusterSummary& summary) {
  const auto& drives = summary.reading.drives;
  const auto in = static_cast<std::uint64_t>(std::ranges::count(drives, true, &StatusReading::Drive::in));
  page.add_count({kNode, "node_drive_total", kDrive, "count", "Drives of this node"}, drives.size());
  page.add_count({kNode, "node_drive_online_total", kDrive, "online_count", "Drives of this node that are in"}, in);
  page.add_count({kNode, "node_drive_offline_total", kDrive, "offline_count", "Drives of this node that are out"},
                 drives.size() - in);
  for (const StatusReading::Drive& drive : drives) {
    const MetricLabels label(1, {"drive", drive.path});
    page.add({0, {}, kDrive, "health", "1 if the drive is in, otherwise 0"}, drive.in ? 1 : 0, label);
    const auto found = summary.spaces.find(drive.index);
    if (found == summary.spaces.end()) continue;
    const std::uint64_t total = found->second.capacity_bytes, free = free_bytes(found->second);
    page.add_count({kNode | kResource, "node_drive_total_bytes", kDrive, "total_bytes", "Space for shards"}, total,
                   label);
    page.add_count({kNode | kResource, "node_drive_used_bytes", kDrive, "used_bytes", "Used space"}, total - free,
                   label);
    page.add_count({kNode, "node_drive_free_bytes", kDrive, "free_bytes", "Free space"}, free, label);
  }
}

void add_number(Page& page, const Metric& metric, const ProcNumbers& numbers, std::string_view name) {
  if (const auto found = numbers.find(name); found != numbers.end()) page.add_count(metric, found->second);
}

}  // namespace

void add_summary(Page& page, const ClusterSummary& summary) {
  if (summary.sets.empty()) return;  // The watch has not polled yet.
  add_health(page, summary);
  for (const ClusterSummary::Set& set : summary.sets) add_set(page, set);
  if (summary.capacity) add_capacity(page, *summary.capacity);
  if (summary.usage) add_usage(page, *summary.usage);
  add_own_drives(page, summary);
}

void add_traffic(Page& page, const gateway::S3Traffic::Totals& traffic) {
  const auto counter = [](std::string_view v2_name, std::string_view v3_name, std::string_view help) {
    return Metric{kCluster | kNode, v2_name, kRequests, v3_name, help, kCounter};
  };
  for (const auto& counted : traffic.operations) {
    const MetricLabels api = api_labels(page, counted.operation);
    page.add_count(counter("s3_requests_total", "total", "S3 requests"), counted.requests, api);
    page.add_count(counter("s3_requests_errors_total", "errors_total", "S3 requests with a 4xx or 5xx response"),
                   counted.client_errors + counted.server_errors, api);
    page.add_count(counter("s3_requests_4xx_errors_total", "4xx_errors_total", "S3 requests with a 4xx response"),
                   counted.client_errors, api);
    page.add_count(counter("s3_requests_5xx_errors_total", "5xx_errors_total", "S3 requests with a 5xx response"),
                   counted.server_errors, api);
  }
  const MetricLabels type(page.is_version_2() ? 0 : 1, {"type", "s3"});
  page.add_count(counter("s3_traffic_received_bytes", "traffic_received_bytes", "Body bytes of S3 requests"),
                 traffic.received_bytes, type);
  page.add_count(counter("s3_traffic_sent_bytes", "traffic_sent_bytes", "Body bytes of S3 responses"),
                 traffic.sent_bytes, type);
}

void add_vault_requests(Page& page) {
  const kms::RequestCounters& requests = kms::request_counters();
  page.add_count({kCluster, "cluster_kms_request_success", {}, {}, "Successful requests to Vault", kCounter},
                 requests.succeeded.value());
  page.add_count({kCluster, "cluster_kms_request_error", {}, {}, "Requests to Vault with a 4xx response", kCounter},
                 requests.no_such_key.value() + requests.rejected.value());
  page.add_count({kCluster, "cluster_kms_request_failure", {}, {}, "Other failed requests to Vault", kCounter},
                 requests.failed.value());
}

void add_process(Page& page) {
  const auto gauge = [](std::string_view v2_name, std::string_view v3_name, std::string_view help) {
    return Metric{kCluster, v2_name, kProcess, v3_name, help};
  };
  const UnixMs start_ms = process_start_ms();
  page.add(gauge("node_process_starttime_seconds", "start_time_seconds", "Start of the process, in Unix time"),
           static_cast<double>(start_ms) / 1000);
  page.add(gauge("node_process_uptime_seconds", "uptime_seconds", "Time since the start of the process"),
           static_cast<double>(system_clock_source().now_unix_ms() - start_ms) / 1000);
  page.add({kCluster, "node_process_cpu_total_seconds", kProcess, "cpu_total_seconds", "CPU time", kCounter},
           process_cpu_seconds());
  if (const auto bytes = process_resident_bytes()) {
    page.add_count(gauge("node_process_resident_memory_bytes", "resident_memory_bytes", "Resident memory"), *bytes);
  }
  if (const auto files = count_open_files()) {
    page.add_count(gauge("node_file_descriptor_open_total", "file_descriptor_open_total", "Open files"), *files);
  }
  if (rlimit limit{}; getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    page.add_count(gauge("node_file_descriptor_limit_total", "file_descriptor_limit_total", "Limit of open files"),
                   limit.rlim_cur);
  }
  const ProcNumbers io = read_proc_numbers("/proc/self/io");
  const auto add_io = [&](const std::string& name, const std::string& field) {
    const std::string v2_name = "node_" + name, help = field + " of /proc/self/io";
    add_number(page, {kCluster, v2_name, kProcess, name, help, kCounter}, io, field);
  };
  add_io("io_rchar_bytes", "rchar");
  add_io("io_wchar_bytes", "wchar");
  add_io("io_read_bytes", "read_bytes");
  add_io("io_write_bytes", "write_bytes");
  add_io("syscall_read_total", "syscr");
  add_io("syscall_write_total", "syscw");
}

void add_machine(Page& page) {
  const ProcNumbers memory = read_proc_numbers("/proc/meminfo");
  add_number(page, {kResource, "node_mem_total", kMemory, "total", "Memory of the machine"}, memory, "MemTotal");
  add_number(page, {kResource, "node_mem_free", kMemory, "free", "Unused memory"}, memory, "MemFree");
  add_number(page, {kResource, "node_mem_available", kMemory, "available", "Available memory"}, memory, "MemAvailable");
  std::array<double, 3> load{};
  if (getloadavg(load.data(), load.size()) != std::ssize(load)) return;
  page.add({kResource, "node_cpu_avg_load1", "/system/cpu", "load", "Load average of 1 minute"}, load[0]);
  page.add({kResource, "node_cpu_avg_load5", {}, {}, "Load average of 5 minutes"}, load[1]);
  page.add({kResource, "node_cpu_avg_load15", {}, {}, "Load average of 15 minutes"}, load[2]);
}

}  // namespace firn::server::minio_metrics
