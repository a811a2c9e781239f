#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "firn/config/backup.h"
#include "firn/config/config.h"
#include "firn/config/console.h"
#include "firn/config/event_targets.h"
#include "firn/config/ldap.h"
#include "firn/config/openid.h"

namespace firn::config {

struct Tracing {
  std::string url;  ///< Empty: tracing is off.
  unsigned percent = 100;
  std::string token, ca_path;
};

/// The settings that only firnd's own wiring uses, and that are therefore not part of Config.
struct Services {
  std::optional<Console> console;      ///< Set if the settings ask for one.
  bool has_console_path = false;       ///< Another node may serve it there.
  std::chrono::seconds pack_after{0};  ///< Zero: packing is off.
  std::chrono::seconds stop_wait{0};
  std::string bucket_dialect;  ///< "aws", "minio", or empty.
  bool has_minio_command_line = false;
  Backup backup;
  std::vector<OpenIdProvider> openid;
  std::optional<Ldap> ldap;
  std::vector<EventTarget> event_targets;
  std::string audit_table;
  std::chrono::seconds audit_retention{0};  ///< Zero: rows stay.
  Tracing tracing;
  std::string ca_directory;  ///< Further CAs for outgoing TLS, or empty.
};

/// As `load` in config.h.
Result<std::variant<Config, Printed>> load(int argc, const char* const* argv, const Environment& environment,
                                           const std::vector<std::string>& variable_names, Services& services);

}  // namespace firn::config
