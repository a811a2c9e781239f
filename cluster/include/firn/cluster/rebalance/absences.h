#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "firn/metadata/model.h"
#include "firn/placement/balance.h"

namespace firn::server {

/// Tracks how long drives have been out, as seen by the leader. Most return with their data. A drive that exceeds the
/// grace period is declared lost, and its shards are rebuilt on other drives.
class Absences {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Patience {
    /// Long enough for a reboot, including firmware checks and a scan of the drives.
    std::chrono::milliseconds node{std::chrono::minutes(10)};
    /// For a failed drive, whose node serves without it. Long enough for a drive that merely opens late.
    std::chrono::milliseconds drive{std::chrono::seconds(30)};
  };

  explicit Absences(Patience patience) : patience_(patience) {}

  /// `serves`: whether the node serves clients and is not stopping.
  void look(const metadata::MapRecord& map, const std::function<bool(NodeId)>& serves, Time now);
  /// The drives that have exceeded the grace period and are not draining.
  std::set<DriveIndex> lost(const metadata::MapRecord& map, Time now) const;
  /// Removes from `give_up` the moves off drives that are still within the grace period. Returns when the first of
  /// these periods ends, or Time::max() if nothing was removed.
  Time postpone(const metadata::MapRecord& map, std::vector<PlannedMove>& give_up, Time now) const;
  /// When the drive is declared lost. Time::min() for a drive that is in.
  Time given_up_at(DriveIndex drive) const;

 private:
  struct Absence {
    Time since{};
    std::optional<Time> failed_since;
  };

  Patience patience_;
  std::map<DriveIndex, Absence> out_;
};

}  // namespace firn::server
