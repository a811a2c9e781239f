#pragma once

#include <string>
#include <utility>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/identity/model.h"

namespace firn::objects {
class Store;
}

/// The limits on the load of buckets: docs/load-limits.md.
namespace firn::gateway {

Task<identity::LoadLimit> read_load_limit(objects::Store& store, BucketId bucket);
/// A limit that is not set removes the bucket's.
Task<> write_load_limit(objects::Store& store, BucketId bucket, identity::LoadLimit limit);
/// The names of the buckets that have a limit. Takes one query for each thousand of them in a metadata group.
Task<std::vector<std::pair<std::string, identity::LoadLimit>>> list_load_limits(objects::Store& store);

}  // namespace firn::gateway
