#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>

#include "firn/cluster/health/availability.h"
#include "firn/cluster/rebalance/absences.h"

namespace firn::server {

/// When the shards of drives that are out are rebuilt on other drives, by the rules that the leader applies.
struct RebuildForecast {
  /// How long the drives must be out. The longest timeout counts: no rebuild starts while another drive may return.
  /// With no drive out, it is the timeout for a node.
  std::chrono::seconds after{0};
  /// Why no rebuild starts after that time; empty if it does.
  std::string_view blocked_by = {};
};

/// `live_bytes`: of each drive that is in.
RebuildForecast forecast_rebuild(const metadata::MapRecord& map, Absences::Patience timeouts, const NodeSet& down,
                                 const std::map<DriveIndex, std::uint64_t>& live_bytes);

}  // namespace firn::server
