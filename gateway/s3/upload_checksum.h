#pragma once

#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "s3/checksum_headers.h"
#include "s3/request.h"

namespace firn::gateway {

/// Checks the object checksum of a CompleteMultipartUpload request (`whole`), and leaves in `complete` the checksums
/// that apply can compare with stored ones. Errc::bad_digest.
///
/// An upload created without an algorithm stores only CRC64NVME. A checksum of another algorithm is compared with the
/// part checksums listed in the request. If they are not listed it is ignored, as on AWS.
Task<> check_object_checksum(const Request& request, const metadata::Upload& upload, StatedChecksum whole,
                             metadata::CompleteUpload& complete);

}  // namespace firn::gateway
