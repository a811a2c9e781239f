#pragma once

#include <string>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/outbound/s3_client.h"

namespace firn::outbound {

struct UnsignedRequest {
  std::string method;
  std::string path;                                        ///< Not encoded.
  std::vector<std::pair<std::string, std::string>> query;  ///< Not encoded.
  /// Names in lower case, values without surplus spaces. Includes host. Without x-amz-content-sha256 the body is empty.
  std::vector<std::pair<std::string, std::string>> headers;
};

/// Signs all headers with Signature Version 4. It writes the request in its canonical form, and so needs none of the
/// gateway's code, which derives that form from requests of any client.
Request sign_v4(UnsignedRequest request, const S3Bucket& bucket, UnixMs now);

}  // namespace firn::outbound
