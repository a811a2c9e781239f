#pragma once

#include "firn/base/metrics.h"

namespace firn::kms {

/// This node's requests to Vault, by outcome.
struct RequestCounters {
  Counter& succeeded;
  Counter& no_such_key;
  Counter& rejected;  ///< Any other 4xx response, as for a token that has expired.
  Counter& failed;    ///< A 5xx response, or none.
};

/// The first call registers the metrics.
const RequestCounters& request_counters();

}  // namespace firn::kms
