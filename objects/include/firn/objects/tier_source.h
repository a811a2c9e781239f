#pragma once

#include <cstdint>
#include <memory>

#include "firn/base/ids.h"
#include "firn/metadata/model.h"
#include "firn/objects/body.h"

namespace firn::objects {

/// A tier object is fetched and verified in frames of this size.
inline constexpr std::uint64_t kTierFrameBytes = 32 << 10;

/// Reads versions whose bytes are in a tier.
///
/// Threads: any io thread.
class TierSource {
 public:
  virtual ~TierSource() = default;
  /// The reader fails with Errc::tier_unavailable during an outage, and with Errc::corrupt if a tier object is missing
  /// or damaged. It never returns Errc::not_found.
  virtual std::unique_ptr<ObjectReader> read(const metadata::Tiered& location, ByteRange range) = 0;
};

}  // namespace firn::objects
