#pragma once

#include <optional>

#include "firn/base/result.h"
#include "s3/request.h"

namespace firn::gateway {

/// Which query parameters count as headers.
enum class Hoisting : bool {
  /// Conditions and checksums. They can only restrict a request, so they need no signature.
  safeguards,
  /// Also every x-amz-* parameter. Only for a query whose x-amz-* parameters the signature covers.
  all,
};

/// The request's headers together with those in its query: presigners move metadata, tags, copy sources, conditions
/// and checksums there. Nothing when the query has none.
///
/// A header that was also sent keeps the value sent. If it is a condition or a checksum and the values differ, the
/// result is Errc::invalid_argument. The signature's own parameters are skipped. So is the checksum of an empty body,
/// which SDKs presign when they do not have the body.
Result<std::optional<Fields>> with_hoisted_headers(const Query& query, const Fields& sent,
                                                   Hoisting hoisting = Hoisting::all);

}  // namespace firn::gateway
