#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace firn::config {

/// The settings of the web console. Only firnd's gateway uses them, so they are not part of Config.
struct Console {
  enum class Host : std::uint8_t { named, as_s3, all };
  Host where = Host::named;
  std::string host;  ///< For Host::named.
  std::uint16_t port = 0;
  std::string url;   ///< As browsers reach it, without a path. Empty: taken from each request.
  std::string path;  ///< Below `url`, such as "/minio/ui". Empty for the root.
  std::string oidc_provider, oidc_client_id, oidc_client_secret, oidc_role;
  std::vector<std::string> oidc_scopes;
  bool own_keys = false;
};

}  // namespace firn::config
