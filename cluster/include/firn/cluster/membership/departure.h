#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/cluster/membership/hello.h"
#include "firn/metadata/model.h"

namespace firn::server {

/// Decides when a stopping node's drives can be marked out: new extents must go elsewhere, and earlier writes must have
/// finished. No I/O, no clock.
///
/// Threads: io thread 0.
class Departure {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// The leader polls twice a second, and closes sets with one commit. A leader of an older release never does.
  static constexpr std::chrono::seconds kClosingPatience{5};
  /// How long running writes may continue before the drives are marked out, which fails them.
  static constexpr std::chrono::seconds kWritesPatience{10};

  Departure(NodeId own, Time now) : own_(own), begun_(now) {}

  /// Decides from the map and the latest heartbeats. Poll until it returns true.
  bool may_leave(const metadata::MapRecord& map, const std::vector<Hello>& hellos, Time now);

 private:
  struct Closed {
    std::uint64_t version = 0;  ///< The first map version seen with the drives closed.
    Time at{};
  };
  const NodeId own_;
  const Time begun_;
  std::optional<Closed> closed_;
};

}  // namespace firn::server
