#include "firn/cluster/health/rebuild_forecast.h"

#include <algorithm>

#include "firn/cluster/rebalance/growth.h"
#include "firn/cluster/rebalance/losses.h"
#include "firn/placement/map_change.h"

namespace firn::server {

RebuildForecast forecast_rebuild(const metadata::MapRecord& map, Absences::Patience timeouts, const NodeSet& down,
                                 const std::map<DriveIndex, std::uint64_t>& live_bytes) {
  using std::chrono::ceil;
  using std::chrono::seconds;
  constexpr Absences::Time kStart{};
  Absences absences(timeouts);
  absences.look(map, [&down](NodeId node) { return !down.contains(node); }, kStart);

  RebuildForecast forecast;
  std::set<DriveIndex> out;
  for (const auto& drive : map.drives) {
    const bool waited_for = drive.uuid != Uuid{} && (drive.takes_shards() || places_on(map, drive.index) > 0);
    if (!drive.out || !waited_for) continue;
    out.insert(drive.index);
    forecast.after = std::max(forecast.after, ceil<seconds>(absences.given_up_at(drive.index) - kStart));
  }
  if (out.empty()) forecast.after = ceil<seconds>(timeouts.node);

  if (!check_leaving(map, {out.begin(), out.end()})) {
    forecast.blocked_by = "too few nodes are left";
  } else if (!have_room_for(map, out, live_bytes)) {
    forecast.blocked_by = "the other drives have too little free space";
  }
  return forecast;
}

}  // namespace firn::server
