#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "firn/config/config.h"

namespace firn::config {

/// The settings of the web console. Only firnd's gateway uses them, so they are not part of Config.
struct Console {
  enum class Host : std::uint8_t { named, as_s3, all };
  Host where = Host::named;
  std::string host;  ///< For Host::named.
  std::uint16_t port = 0;
  std::string url;  ///< As browsers reach it, without a path. Empty: taken from each request.
  std::string oidc_provider, oidc_client_id, oidc_client_secret, oidc_role;
  std::vector<std::string> oidc_scopes;
};

/// As `load` in config.h. `console` is set if the settings ask for one.
Result<std::variant<Config, Printed>> load(int argc, const char* const* argv, const Environment& environment,
                                           const std::vector<std::string>& variable_names,
                                           std::optional<Console>& console);

}  // namespace firn::config
