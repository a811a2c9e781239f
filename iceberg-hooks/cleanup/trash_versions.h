#pragma once

#include <cstdint>
#include <string>

#include "firn/iceberg/cleanup.h"

/// The trash of a versioned bucket. There a move leaves the source as a noncurrent version under a delete marker.
namespace firn::iceberg::cleanup {

/// Removes the noncurrent versions and delete markers below `prefix`, which must be in the trash. Returns the number
/// of versions that stay because they are locked. Does nothing in a bucket that was never versioned.
Task<std::uint64_t> remove_hidden_versions(const TrashBucket& bucket, std::string prefix);

/// Restores a file without a new version, by removing the delete marker that its move to the trash left. False if the
/// marker or the version under it is gone.
Task<bool> undelete(const TrashBucket& bucket, std::string key, std::string etag);

}  // namespace firn::iceberg::cleanup
