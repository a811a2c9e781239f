#pragma once

#include <optional>

#include "firn/config/console.h"
#include "values.h"

namespace firn::config {

/// Nothing if the console is off. Earlier releases ignored MinIO's flag and variables, so an invalid one only warns.
Result<std::optional<Console>> understand_console(const Values& values, Warnings& warnings);

/// Whether the console's URL has a path, also on a node that does not serve the console.
bool has_console_path(const Values& values);

}  // namespace firn::config
