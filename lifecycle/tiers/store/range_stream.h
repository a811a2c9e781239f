#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "firn/base/retry.h"
#include "firn/outbound/s3_client.h"

namespace firn::tiers {

/// Counts the consecutive failures of a transfer.
inline Retry transfer_retry() { return Retry(3, {std::chrono::milliseconds(150), std::chrono::milliseconds(300)}); }

/// Returns `failure` if another attempt is pointless. Otherwise it pauses, except before the first retry. A timeout is
/// not retried, so that a hanging store costs one timeout.
Task<> after_failed_transfer(Retry& retry, Error failure);

/// Reads one range of a remote object. After a broken transfer it continues at the first missing byte.
///
/// Errors: those of S3Client; Errc::corrupt if the object ends before the range.
/// Threads: one coroutine. The client must outlive it.
class RangeStream {
 public:
  RangeStream(outbound::S3Client& client, std::string key, outbound::S3Range range);

  /// Sends the request, unless one is under way.
  Task<> open();
  /// Fills `into`, which is no larger than `rest_bytes`.
  Task<> fill(MutableBytes into);
  /// Reads all that is left.
  Task<std::string> read_rest();

  std::uint64_t rest_bytes() const { return rest_.length; }
  /// Known after `open`.
  std::uint64_t object_bytes() const { return object_bytes_; }

 private:
  outbound::S3Client& client_;
  const std::string key_;
  outbound::S3Range rest_;
  std::uint64_t object_bytes_ = 0;
  std::unique_ptr<outbound::Download> body_;
  Retry retry_ = transfer_retry();
};

}  // namespace firn::tiers
