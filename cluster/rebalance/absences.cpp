#include "firn/cluster/rebalance/absences.h"

#include <algorithm>

#include "firn/placement/map_change.h"

namespace firn::server {

void Absences::look(const metadata::MapRecord& map, const std::function<bool(NodeId)>& serves, Time now) {
  std::erase_if(out_, [&map](const auto& each) { return is_in(map, each.first); });
  for (const auto& drive : map.drives) {
    if (!drive.out) continue;
    Absence& absence = out_.emplace(drive.index, Absence{now, {}}).first->second;
    if (!serves(node_of(drive.domain))) {
      absence.failed_since.reset();
    } else if (!absence.failed_since) {
      absence.failed_since = now;
    }
  }
}

Absences::Time Absences::given_up_at(DriveIndex drive) const {
  const auto found = out_.find(drive);
  if (found == out_.end()) return Time::min();
  const Absence& absence = found->second;
  const Time away = absence.since + patience_.node;
  return absence.failed_since ? std::min(away, *absence.failed_since + patience_.drive) : away;
}

std::set<DriveIndex> Absences::lost(const metadata::MapRecord& map, Time now) const {
  std::set<DriveIndex> lost;
  for (const auto& drive : map.drives) {
    const bool waited_for = drive.out && drive.takes_shards() && drive.uuid != Uuid{};
    if (waited_for && given_up_at(drive.index) <= now) lost.insert(drive.index);
  }
  return lost;
}

Absences::Time Absences::postpone(const metadata::MapRecord& map, std::vector<PlannedMove>& give_up, Time now) const {
  Time next = Time::max();
  std::erase_if(give_up, [&](const PlannedMove& planned) {
    const auto& set = *find_set(map, planned.set);
    std::vector<DriveIndex> holders{set.members[planned.shard]};
    for (const auto& move : set.moves) {
      if (move.shard != planned.shard || move.done) continue;
      if (move.from_uuid == Uuid{}) return false;  // An earlier leader already declared it lost.
      holders.push_back(move.from);
    }
    Time due = Time::min();
    for (const auto holder : holders) due = std::max(due, given_up_at(holder));
    if (due <= now) return false;
    next = std::min(next, due);
    return true;
  });
  return next;
}

}  // namespace firn::server
