#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/client.h"

/// The credentials of a staged table contain only its name and UUID. For a day after a table loses a name, an
/// idempotency outcome maps these to its id.
namespace firn::metadata {

/// No client can send a line feed in an Idempotency-Key.
inline constexpr std::string_view kFormerNameKeyPrefix = "named\n";

/// Call it before a rename or a drop. Does nothing if no table has the name. The first table with a name and UUID
/// stays.
Task<> remember_name(Client& client, BucketId bucket, TableName name);
Task<std::optional<TableId>> find_former_holder(Client& client, BucketId bucket, TableName name, std::string uuid);

/// Call it before a drop. For a day, no staged table can then treat the location as new.
Task<> remember_location(Client& client, BucketId bucket, std::string location);
Task<bool> was_table_location(Client& client, BucketId bucket, std::string location);

}  // namespace firn::metadata
