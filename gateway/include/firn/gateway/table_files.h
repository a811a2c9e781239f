#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/gateway/authorizer.h"
#include "firn/identity/decision.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/client.h"

/// Connects the keys of a bucket with its tables, so that the rights to a table and to its files bind each other.
namespace firn::gateway {

/// The Resource::name of a table, of a namespace or of the warehouse: "table/LEVEL.LEVEL/NAME",
/// "namespace/LEVEL.LEVEL" or nothing. Each level and name is percent-encoded.
std::string resource_name(const metadata::TableName& name);
std::string table_arn(std::string_view bucket, const metadata::TableName& name);

/// The live tables of the bucket for which `matches` holds. Reads all its tables.
Task<std::vector<metadata::Table>> find_tables(metadata::Client& client, BucketId bucket,
                                               std::function<bool(const metadata::Table&)> matches);
/// The live tables that pin the key, or whose location holds it. For a prefix, those whose location overlaps it.
Task<std::vector<metadata::Table>> find_tables_of_key(metadata::Client& client, BucketId bucket, std::string key,
                                                      bool is_prefix);
/// The live table that has committed the key within its own location.
Task<std::optional<metadata::TableName>> find_committing_table(metadata::Client& client, BucketId bucket,
                                                               std::string key);

/// Errc::access_denied if the policies give the caller a right to a table under its new name that it lacks under the
/// old one. A `check` must have named the bucket.
Result<> check_gains_nothing(const Access& access, const Resource& moved);

/// Asks the policies of one caller.
using Decider = std::function<identity::Decision(std::string_view action, const Resource&)>;
/// Whether a Deny on a table of the bucket could forbid this action on a file. Reads nothing.
bool may_meet_table_deny(const Decider& decide, std::string_view action, const Resource& file);
/// The Deny on the file's table that forbids it, if there is one.
Task<std::optional<identity::Decision>> find_table_deny(metadata::Client& client, BucketId bucket, Decider decide,
                                                        std::string_view action, Resource file);

}  // namespace firn::gateway
