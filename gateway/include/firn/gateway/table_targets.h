#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "firn/gateway/authorizer.h"
#include "firn/metadata/catalog.h"

// Rights to a target, which is a table, a namespace or a warehouse.
namespace firn::gateway {

/// The prefixes of the resource names of all tables, or of all namespaces, in a namespace or warehouse.
std::vector<std::string> prefixes_within(const metadata::TableName& parent, bool of_tables);

/// The action on the target alone.
Task<> check_target(Access& access, std::string_view action, std::string bucket, metadata::TableName target);
/// The action on the target, and on every table that is or could be in it.
Task<> check_whole_target(Access& access, std::string_view action, std::string bucket, metadata::TableName target);

}  // namespace firn::gateway
