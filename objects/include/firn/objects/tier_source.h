#pragma once

#include <memory>

#include "firn/base/ids.h"
#include "firn/metadata/model.h"
#include "firn/objects/body.h"

namespace firn::objects {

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
