#pragma once

#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"
#include "session.h"

namespace firn::iceberg::remote {

/// Reads the configuration and the first page of namespaces.
Task<> check_connection(Session& session);

/// Walks all namespaces. Skips those that the credentials may not list, and those that are dropped meanwhile.
Task<std::vector<metadata::TableName>> list_all_tables(Session& session);

}  // namespace firn::iceberg::remote
