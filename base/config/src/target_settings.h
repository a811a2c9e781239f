#pragma once

#include <string>
#include <vector>

#include "firn/config/event_targets.h"
#include "sources.h"

namespace firn::config {

/// Reads MINIO_NOTIFY_ and MINIO_AUDIT_ for the types that Firn has. `names` lists the environment. The first audit
/// target becomes `config.audit_target`, unless that is set.
std::vector<EventTarget> read_event_targets(std::vector<std::string> names, Variables& variables, Config& config);

}  // namespace firn::config
