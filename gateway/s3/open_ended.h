#pragma once

#include <cstdint>
#include <limits>

#include "s3/request.h"

namespace firn::gateway {

/// A response body that lasts until `next` fails, the client leaves or the server stops. The connection ends with it.
class OpenEndedBody : public ReplyBody {
 public:
  static constexpr std::uint64_t kLength = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t length_bytes() const final { return kLength; }
  /// Returns within about a second. Empty: nothing yet.
  Task<ByteView> next() override = 0;
};

}  // namespace firn::gateway
