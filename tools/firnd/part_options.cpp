#include "part_options.h"

#include "firn/node/root_credential.h"

namespace firn::server {

volume::DiskOptions disk_options(const config::Config& config, const ResourcePlan& resources) {
  volume::DiskOptions options{.drive_threads_max = resources.drive_threads_max};
  if (config.io_backend == config::Config::IoBackend::io_uring) options.backend = volume::IoBackend::io_uring;
  if (config.io_backend == config::Config::IoBackend::threads) options.backend = volume::IoBackend::threads;
  return options;
}

gateway::Server::Options gateway_options(const config::Config& config, const OpenFiles& files) {
  return {.listen_host = config.listen_host,
          .listen_port = config.listen_port,
          .region = config.region,
          .domains = config.domains,
          .tls_certificate_path = config.tls_certificate_path,
          .tls_key_path = config.tls_key_path,
          .access_log_path = config.access_log_path,
          .metrics_public = config.metrics_public,
          .metrics_token = config.metrics_token,
          .connections_max = files.connections,
          .lifecycle_day = config.lifecycle_day,
          .trusted_proxies = config.trusted_proxies,
          .sse_c_over_http = config.sse_c_over_http,
          .cors_origins = config.cors_origins};
}

std::optional<ClusterOptions> cluster_options(const config::Config& config, const OpenFiles& files,
                                              const ResourcePlan& resources) {
  if (!config.cluster) return std::nullopt;
  return ClusterOptions{.cluster = *config.cluster,
                        .listen_host = config.listen_host,
                        .drive_count = static_cast<std::uint16_t>(config.drives.size()),
                        .erasure = config.erasure,
                        .initial_erasure = config.initial_erasure,
                        .zone = config.zone,
                        .root_digest = root_digest(*config.root, config.cluster->key),
                        .shard_connections_max = files.peers,
                        .shard_request_bytes_max = resources.peer_request_bytes,
                        .shard_response_bytes_max = resources.peer_response_bytes};
}

iceberg::SchedulerOptions scheduler_options(const config::Config& config, const ResourcePlan& resources,
                                            const jobs::Brake& brake, tiers::Mover& mover) {
  const config::Config::Tables& tables = config.tables;
  const std::uint32_t workers = resources.table_workers;
  return {
      .node = {config.cluster ? config.cluster->own : 0},
      .automatic = tables.automatic,
      .managed = tables.managed,
      .delay = tables.delay,
      .jobs_max = tables.jobs_max,
      .cpu_percent = tables.cpu_percent,
      .borrowable_cores = resources.table_borrowable_cores,
      .worker = {.program = tables.worker_path, .memory_bytes = tables.worker_memory_bytes, .processes_max = workers},
      .brake = brake,
      .mover = &mover,
      .lifecycle_day = config.lifecycle_day,
      .manifest_cache_bytes = config.metadata_cache_bytes / 16 * 3};
}

}  // namespace firn::server
