#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"
#include "firn/config/backup.h"
#include "firn/config/config.h"
#include "http_client.h"

namespace firn::cli {

/// The command-line flags for reaching a server. Empty ones fall back to firnd's configuration sources.
struct AccessFlags {
  std::string endpoint;             ///< --endpoint
  std::string data;                 ///< --data
  std::vector<std::string> drives;  ///< --drives
  std::vector<std::string> metadata_drives = {};
  std::string config;  ///< --config
  std::vector<std::string>
      nodes;  ///< --nodes, and --node-id: where a command is about what firnd will be started with.
  std::uint32_t node_id = 0;
  std::uint16_t metadata_groups = 0;  ///< --metadata-groups, as these.
};

/// The global options. Leaves the cluster settings empty.
AccessFlags access_flags(const Arguments& arguments);

/// firnd's own settings for these flags, environment and file: which drives, which credential, where it listens.
Result<config::Config> server_config(const AccessFlags& flags, const Environment& environment);

/// From the same sources.
Result<config::Backup> backup_settings(const AccessFlags& flags, const Environment& environment);

/// --endpoint, else FIRN_ENDPOINT, else where a firnd with these settings listens.
Result<Endpoint> find_endpoint(const AccessFlags& flags, const config::Config& server, const Environment& environment);

/// The pair that firnd is given by its settings, else the one in the file `root-credentials` of a drive, else
/// AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Errc::invalid_argument with a message that says where it was looked
/// for.
Result<Credential> find_credential(const config::Config& server, const Environment& environment);

/// The same, else the temporary credentials for the token in AWS_WEB_IDENTITY_TOKEN_FILE.
Result<Credential> obtain_credential(const config::Config& server, const Environment& environment,
                                     const HttpClient& http);

/// The settings for a command that works on the drives of a stopped server. The drives must be named by a flag.
Result<config::Config> offline_config(const AccessFlags& flags, const Environment& environment);

}  // namespace firn::cli
