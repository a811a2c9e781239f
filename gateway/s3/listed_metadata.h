#pragma once

#include <optional>
#include <string>

#include "firn/metadata/client.h"
#include "s3/request.h"

/// MinIO's listings with `metadata=true`, which `mc find --tags` and `--metadata` read.
namespace firn::gateway {

bool lists_metadata(const Request& request);

/// The elements UserMetadata and UserTags of an entry. Each is left out unless the caller could read it from the
/// object.
Task<std::string> listed_metadata(const Request& request, const metadata::ListEntry& entry,
                                  std::optional<metadata::VersionId> version);

}  // namespace firn::gateway
