#pragma once

#include <cstdint>
#include <string>

#include "firn/metadata/client.h"

namespace firn::metadata {

/// The size of all parts of the incomplete multipart uploads below a prefix. Reads each part's row.
Task<std::uint64_t> count_upload_bytes(Client& client, BucketId bucket, std::string prefix);

}  // namespace firn::metadata
