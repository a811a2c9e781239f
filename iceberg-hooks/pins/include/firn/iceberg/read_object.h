#pragma once

#include <cstdint>
#include <string>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/groups.h"

namespace firn::objects {
class Store;
}

namespace firn::iceberg {

/// Reads one version of an object completely. Errc::no_such_key; entity_too_large above `bytes_max`.
Task<std::string> read_object(objects::Store& store, BucketId bucket, std::string key, std::uint64_t bytes_max,
                              metadata::ReadToken token = {});

/// Reads the part of `range` that the object has. Errc::no_such_key.
Task<std::string> read_object_part(objects::Store& store, BucketId bucket, std::string key, ByteRange range);

}  // namespace firn::iceberg
