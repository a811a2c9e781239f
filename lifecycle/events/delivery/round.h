#pragma once

#include <string>
#include <string_view>

#include "firn/metadata/client.h"
#include "sender.h"
#include "target_metrics.h"

namespace firn::events {

struct Round {
  metadata::Client& metadata;
  BucketId bucket;
  std::string target;
  Sender* sender;  ///< Null if the target does not exist.
  TargetCounters& counters;
  std::string_view region;
  bool probe = false;  ///< The previous round failed: send only one event, so that retries cause few duplicates.
};

/// Delivers one page of a bucket's change log, and moves the cursor past the changes that the target confirmed. Returns
/// whether more changes wait. A failure of the target is logged and stored in the consumer, and is Errc::io_error.
Task<bool> deliver_round(Round round);

}  // namespace firn::events
