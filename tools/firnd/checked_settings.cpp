#include "checked_settings.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "firn/base/try.h"

namespace firn::server {

Result<CheckedSettings> check_settings(const config::Config& config, const config::Services& services) {
  constexpr std::chrono::milliseconds kCommitIntervalMin{1'000}, kCommitIntervalMax{20'000};
  const config::Config::Tables& tables = config.tables;
  iceberg::SystemTableOptions system{
      .node = {config.cluster ? config.cluster->own : 0},
      .audit_retention = services.audit_retention,
      .commit_interval = std::clamp<std::chrono::milliseconds>(tables.delay, kCommitIntervalMin, kCommitIntervalMax),
      .day = config.lifecycle_day,
      .worker = {.program = tables.worker_path, .memory_bytes = tables.worker_memory_bytes},
      .drives = config.drives};
  if (!services.audit_table.empty()) {
    const auto name = iceberg::SystemTableName::parse(services.audit_table);
    if (!name) return client_error(Errc::invalid_argument, "--audit-table: " + name.error().message);
    system.audit_table = *name;
  }
  TRY_LET(backup::Settings backups, backup::check_settings(services.backup, config.drives));
  TRY_LET(auto traces, trace_options(config, services.tracing));
  return CheckedSettings{std::move(backups), std::move(system), std::move(traces)};
}

}  // namespace firn::server
