#pragma once

#include <string>
#include <vector>

#include "firn/config/config.h"
#include "sources.h"

namespace firn::config {

/// Adds a line to `config.warnings` for each MINIO_ variable that is set but was not read, or to `config.unsupported`
/// if it requests protection. `names` are those of the process's variables. No line contains a value.
void report_unused_variables(std::vector<std::string> names, Variables& variables, Config& config);

}  // namespace firn::config
