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

/// Since when drives are out, as the node that leads has seen it. Most come back to what they hold; those that stay out
/// for too long are given up, and other drives get it.
class Absences {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Patience {
    /// In which a machine starts anew, with its firmware's checks and a scan of its drives.
    std::chrono::milliseconds node{std::chrono::minutes(10)};
    /// For a drive that its node serves without: it has failed. Longer than one takes that opens after the others.
    std::chrono::milliseconds drive{std::chrono::seconds(30)};
  };

  explicit Absences(Patience patience) : patience_(patience) {}

  /// `serves`: whether the node answers clients, and stays.
  void look(const metadata::MapRecord& map, const std::function<bool(NodeId)>& serves, Time now);
  /// Those that nobody drains, and that have been out for too long.
  std::set<DriveIndex> lost(const metadata::MapRecord& map, Time now) const;
  /// Leaves out of `give_up` what is on drives that may yet return. Tells when the first of them will have been out for
  /// too long: Time::max() where nothing was left out.
  Time postpone(const metadata::MapRecord& map, std::vector<PlannedMove>& give_up, Time now) const;
  /// Time::min() for one that is in.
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
