// The facts about one node that `firn support-bundle` collects.
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/log_history.h"
#include "firn/base/metrics.h"
#include "firn/config/config.h"
#include "firn/outbound/url.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using config::Config;

/// Any other part of a URL can hold a token.
json::value origin_of(const std::string& url) {
  if (url.empty()) return nullptr;
  const auto parsed = outbound::parse_url(url);
  return json::string(parsed ? parsed->origin.text() : "[redacted]");
}

json::array to_array(const std::vector<std::string>& texts) { return json::array(texts.begin(), texts.end()); }

json::object cluster_settings(const Config::Cluster& cluster) {
  json::array nodes;
  for (const auto& node : cluster.nodes) {
    nodes.emplace_back(node.host.empty() ? "" : node.host + ":" + std::to_string(node.port));
  }
  return {{"nodes", nodes},
          {"node_id", cluster.own},
          {"metadata_port_offset", cluster.metadata_port_offset},
          {"shard_port_offset", cluster.shard_port_offset},
          {"metadata_groups", cluster.metadata_groups},
          {"peer_tls", cluster.tls.has_value()}};
}

json::object security_settings(const Config& config) {
  return {{"tls", !config.tls_certificate_path.empty()},
          {"metrics_public", config.metrics_public},
          {"has_metrics_token", !config.metrics_token.empty()},
          {"master_keys", config.kms.master_keys.size()},
          {"vault_url", origin_of(config.kms.vault_url)},
          {"opa_url", origin_of(config.opa_url)},
          {"trusted_proxies", to_array(config.trusted_proxies)},
          {"audit_log", config.audit_log_path},
          {"audit_target", config.audit_target},
          {"sse_c_over_http", config.sse_c_over_http}};
}

/// An allow-list: a new setting stays out of the response until it is added here. Secrets appear only as booleans
/// and counts.
json::object settings_of(const Config& config) {
  constexpr const char* kLevels[]{"trace", "debug", "info", "warn", "error", "off"};
  constexpr const char* kBackends[]{"auto", "io_uring", "threads"};
  json::array drives, metadata_drives;
  for (const auto& drive : config.drives) drives.emplace_back(drive.string());
  for (const auto& drive : config.metadata_drives) metadata_drives.emplace_back(drive.string());
  json::object settings{{"drives", drives},
                        {"metadata_drives", metadata_drives},
                        {"listen", config.listen_host + ":" + std::to_string(config.listen_port)},
                        {"server_url", origin_of(config.server_url)},
                        {"region", config.region},
                        {"domains", to_array(config.domains)},
                        {"zone", config.zone},
                        {"access_log", config.access_log_path},
                        {"log_level", kLevels[static_cast<int>(config.log_level)]},
                        {"write_memory_bytes", config.write_memory_bytes},
                        {"metadata_cache_bytes", config.metadata_cache_bytes},
                        {"body_cache_bytes", config.body_cache_bytes},
                        {"connections_max", config.connections_max},
                        {"io_threads", config.io_threads},
                        {"io_backend", kBackends[static_cast<int>(config.io_backend)]},
                        {"stop_grace_seconds", config.stop_grace.count()},
                        {"reclaim_grace_seconds", config.reclaim_grace.count()},
                        {"scrub_period_seconds", config.scrub_period.count()},
                        {"rebuild_after_seconds", config.rebuild_after.count()},
                        {"repair_bytes_per_second", config.repair_bytes_per_second},
                        {"move_bytes_per_second", config.move_bytes_per_second},
                        {"table_maintenance", config.tables.automatic ? "auto" : "manual"},
                        {"table_managed", config.tables.managed},
                        {"table_delay_seconds", config.tables.delay.count()},
                        {"table_jobs", config.tables.jobs_max},
                        {"table_cpu_percent", config.tables.cpu_percent},
                        {"table_worker_memory_bytes", config.tables.worker_memory_bytes},
                        {"lifecycle_day_seconds", config.lifecycle_day.count()},
                        {"tier_delete_after_seconds", config.tier_delete_after.count()},
                        {"tier_sweep_period_seconds", config.tier_sweep_period.count()},
                        {"change_log_age_seconds", config.change_log_age_max.count()}};
  settings["security"] = security_settings(config);
  if (config.cluster) settings["cluster"] = cluster_settings(*config.cluster);
  return settings;
}

/// Reads no file, so a hung drive cannot block it.
json::object system_facts() {
  json::object facts{{"version", FIRN_VERSION},
                     {"now_unix_ms", system_clock_source().now_unix_ms()},
                     {"cpus", std::thread::hardware_concurrency()}};
  if (utsname names{}; uname(&names) == 0) {
    facts["host"] = std::string(names.nodename);
    facts["kernel"] = std::string(names.sysname) + " " + names.release;
    facts["architecture"] = std::string(names.machine);
  }
  if (struct sysinfo machine = {}; sysinfo(&machine) == 0) {
    facts["machine_uptime_seconds"] = machine.uptime;
    facts["load_average"] = static_cast<double>(machine.loads[0]) / (1U << SI_LOAD_SHIFT);
    facts["memory_bytes"] = std::uint64_t{machine.totalram} * machine.mem_unit;
    facts["free_memory_bytes"] = std::uint64_t{machine.freeram} * machine.mem_unit;
    facts["swap_used_bytes"] = std::uint64_t{machine.totalswap - machine.freeswap} * machine.mem_unit;
  }
  if (rusage used{}; getrusage(RUSAGE_SELF, &used) == 0) {
    facts["cpu_seconds"] = used.ru_utime.tv_sec + used.ru_stime.tv_sec;
    facts["peak_resident_bytes"] = used.ru_maxrss * 1024;
  }
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) facts["open_files_limit"] = files.rlim_cur;
  return facts;
}

}  // namespace

Task<json::object> get_diagnostics(const Config& config) {
  json::object result;
  result["system"] = system_facts();
  result["settings"] = settings_of(config);
  result["log"] = to_array(log::recent_lines());
  result["metrics"] = metrics().text();
  co_return result;
}

}  // namespace firn::server
