#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "firn/outbound/s3_client.h"

namespace firn::outbound {

/// Encodes a body as aws-chunked, without signatures and with a CRC32C trailer. It copies no byte of the body.
class ChunkedBody final : public BodyProducer {
 public:
  /// The arguments must outlive it.
  ChunkedBody(const S3Put& put, BodyProducer& plain) : put_(put), plain_(plain) {}

  std::uint64_t encoded_bytes() const;
  Task<std::span<const ByteView>> next() override;

 private:
  void add_text(std::string text);

  const S3Put& put_;
  BodyProducer& plain_;
  std::uint64_t offset_ = 0;
  bool finished_ = false;
  std::deque<std::string> texts_;  ///< A deque keeps the pieces that refer to them valid.
  std::vector<ByteView> pieces_;
};

}  // namespace firn::outbound
