#pragma once

#include <optional>

#include "firn/backup/service.h"
#include "firn/config/config.h"
#include "firn/config/services.h"
#include "firn/iceberg/system_tables.h"
#include "trace_service.h"

namespace firn::server {

/// The settings that are checked before any drive is opened.
struct CheckedSettings {
  backup::Settings backups;
  iceberg::SystemTableOptions system_tables;
  std::optional<tracing::Exporter::Options> traces;
};

Result<CheckedSettings> check_settings(const config::Config& config, const config::Services& services);

}  // namespace firn::server
