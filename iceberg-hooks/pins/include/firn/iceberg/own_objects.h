#pragma once

#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"

namespace firn::objects {
class Store;
}

namespace firn::iceberg {

/// The cause of every change that a table job makes.
inline metadata::Cause maintenance_cause() { return {.kind = metadata::Cause::Kind::maintenance}; }

/// Deletes objects that Firn made and that no commit has named. In a versioned bucket it removes the version itself,
/// and adds a delete marker only if that version is locked. Missing and pinned keys are left alone.
/// Returns a result for each key.
Task<std::vector<metadata::Deleted>> delete_own_objects(objects::Store& store, BucketId bucket,
                                                        std::vector<std::string> keys);

}  // namespace firn::iceberg
