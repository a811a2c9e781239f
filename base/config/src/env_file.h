#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/config/config.h"

namespace firn::config {

struct EnvFile {
  std::map<std::string, std::string> variables;
  std::vector<std::string> warnings;
};

/// Parses NAME=value lines, the format of MINIO_CONFIG_ENV_FILE. Accepts `export`, quotes and comments, and expands
/// ${NAME} outside single quotes, from earlier lines or from `environment`. `path` appears in messages; values never
/// do.
Result<EnvFile> parse_env_file(std::string_view bytes, const std::string& path, const Environment& environment);

}  // namespace firn::config
