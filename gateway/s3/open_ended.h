#pragma once

#include <cstdint>
#include <string_view>

#include "auth/credentials.h"
#include "firn/gateway/service.h"
#include "s3/request.h"

namespace firn::gateway {

/// A response body that lasts until `next` fails, the client leaves or the server stops. The connection ends with it.
class OpenEndedBody : public ReplyBody {
 public:
  static constexpr std::uint64_t kLength = kOpenEndedBytes;
  std::uint64_t length_bytes() const final { return kLength; }
  /// Returns within about a second. Empty: nothing yet.
  Task<ByteView> next() override = 0;
};

/// Null if the request's key is gone. Uses the directory as of the request's last barrier.
Task<CredentialPtr> find_signer(const Request& request);

/// Decides an action as if the request arrived now. `first` signed it, and is null for an anonymous request.
Task<> authorize_again(Request& request, const CredentialPtr& first, std::string_view action, Resource resource);

}  // namespace firn::gateway
