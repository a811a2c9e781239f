#pragma once

#include <cstdint>
#include <string_view>

#include "firn/gateway/load_tally.h"
#include "s3/request.h"

namespace firn::gateway {

/// Adds one request to the LoadTally: its bytes as they move, and the request when it ends. A connection reuses one
/// instance.
class RequestTally {
 public:
  /// `so_far` has the request's totals. The bytes that moved before the count began are left out.
  void update(const Request& request, std::string_view operation, const LoadTally::Counts& so_far) {
    if (tally_.is_watched()) add(request, operation, so_far);
    received_bytes_ = so_far.requests == 0 ? so_far.received_bytes : 0;
    sent_bytes_ = so_far.requests == 0 ? so_far.sent_bytes : 0;
  }

 private:
  void add(const Request& request, std::string_view operation, LoadTally::Counts so_far);

  LoadTally& tally_ = load_tally();
  std::uint64_t received_bytes_ = 0, sent_bytes_ = 0;
};

}  // namespace firn::gateway
