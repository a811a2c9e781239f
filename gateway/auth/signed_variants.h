#pragma once

#include <functional>
#include <string_view>

#include "auth/claim.h"
#include "auth/signature_v4.h"

namespace firn::gateway {

/// Calls `matches` with the other canonical requests that the client may have signed for this request, until it
/// returns true. Returns whether it did. The variants combine:
///  - the path as sent instead of re-encoded;
///  - repeated query values in the order sent instead of sorted;
///  - the original value of a signed header that proxies consume or rewrite, where that value is implied;
///  - for a presigned request, the payload hash in place of UNSIGNED-PAYLOAD.
///
/// No variant changes what the request does. The number of variants and their total size are bounded.
bool any_signed_variant(const RequestToSign& request, std::string_view signed_headers, const PayloadClaim& payload,
                        const std::function<bool(std::string_view canonical_request)>& matches);

}  // namespace firn::gateway
