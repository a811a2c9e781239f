#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/replication/feed.h"

/// A body as its difference from another, the base. With an empty base it is only compressed. See decision 0107.
///
/// Threads: the blocking pool. A call takes a few milliseconds for each megabyte.
namespace firn::replication {

/// A larger base is not used.
inline constexpr std::uint64_t kBaseBytesPerBodyByte = 2;

/// The most that a body, its base and its delta take together.
constexpr std::uint64_t delta_memory_bytes(std::uint64_t body_bytes) {
  return (2 + kBaseBytesPerBodyByte) * body_bytes;
}

/// `body` has at most kDeltaBodyBytesMax.
Result<BodyDelta> encode_delta(std::string_view body, std::string_view base);

/// Errc::bad_digest unless the result has exactly `body_bytes` and the delta's hash. The delta does not determine how
/// much memory is allocated.
Result<std::string> decode_delta(const BodyDelta& delta, std::string_view base, std::uint64_t body_bytes);

}  // namespace firn::replication
