#include "firn/cluster/membership/liveness.h"

#include <algorithm>
#include <utility>

#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// The node's report of this drive, if it has the UUID in the map and is healthy. Otherwise null.
const Hello::Drive* find_well(const Hello& hello, const metadata::DriveRecord& record) {
  const auto found = std::ranges::find_if(hello.drives, [&](const Hello::Drive& drive) {
    return drive.index == record.index && drive.uuid == record.uuid && drive.well;
  });
  return found == hello.drives.end() ? nullptr : &*found;
}

/// Whether the node reports a different drive at this index than the map has.
bool has_stranger(const std::optional<Hello>& hello, const metadata::DriveRecord& record) {
  return hello && std::ranges::any_of(hello->drives, [&](const Hello::Drive& drive) {
           return drive.index == record.index && drive.uuid != record.uuid && drive.well;
         });
}

/// Whether a drive has grown while its node was running.
bool has_resized(const Hello& before, const Hello& now) {
  return now.uptime_seconds >= before.uptime_seconds && std::ranges::any_of(now.drives, [&](const Hello::Drive& drive) {
           const auto was = std::ranges::find(before.drives, drive.uuid, &Hello::Drive::uuid);
           return was != before.drives.end() && was->capacity_bytes != 0 &&
                  noted_capacity(was->capacity_bytes, drive.capacity_bytes) > was->capacity_bytes;
         });
}

}  // namespace

bool Liveness::stops(const Seen& seen) { return seen.last && is_stopping(seen.last->state); }

void Liveness::know(const std::vector<NodeId>& nodes, Time now) {
  for (const NodeId node : nodes) nodes_.try_emplace(node, Seen{now, now, now, std::nullopt});
  std::erase_if(nodes_, [&nodes](const auto& entry) { return std::ranges::find(nodes, entry.first) == nodes.end(); });
}

void Liveness::heard(Hello hello, Time now) {
  const auto found = nodes_.find(hello.node);
  if (found == nodes_.end()) return;
  if (!hello.drives.empty()) {
    found->second.history = hello.history;
    found->second.history_at = now;
  }
  if (!serves_clients(hello.state)) return;
  const bool returns = !well(hello.node, now) || (stops(found->second) && !is_stopping(hello.state));
  if (returns) found->second.well_since = now;
  found->second.well_at = found->second.heard_at = now;
  std::map<NodeId, Time> unreached;
  for (const NodeId node : hello.unreached) {
    const auto before = found->second.unreached.find(node);
    unreached.emplace(node, before == found->second.unreached.end() ? now : before->second);
  }
  found->second.unreached = std::move(unreached);
  if (found->second.last && has_resized(*found->second.last, hello)) resizing_until_ = now + kResizePatience;
  found->second.last = std::move(hello);
}

void Liveness::gone(NodeId node) {
  if (const auto found = nodes_.find(node); found != nodes_.end()) found->second.well_at = {};
}

bool Liveness::well(NodeId node, Time now) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && now - found->second.well_at < kSilenceMax;
}

bool Liveness::stays(NodeId node, Time now) const { return well(node, now) && !stops(nodes_.at(node)); }

bool Liveness::repairs(NodeId node, Time now) const {
  if (!stays(node, now)) return false;
  const auto& last = nodes_.at(node).last;
  return last && last->repairing_bytes_per_second &&
         std::ranges::none_of(last->unreached, [&](NodeId other) { return well(other, now); });
}

bool Liveness::may_leave(NodeId node, Time now) const {
  return std::ranges::all_of(nodes_, [&](const auto& each) { return each.first == node || stays(each.first, now); });
}

bool Liveness::may_close(NodeId node, Time now) const {
  return std::ranges::none_of(
      nodes_, [&](const auto& each) { return each.first != node && well(each.first, now) && stops(each.second); });
}

bool Liveness::may_return(NodeId node, Time now) const {
  return now - nodes_.at(node).well_since >= kReachPatience || std::ranges::none_of(nodes_, [&](const auto& each) {
           return well(each.first, now) && each.second.last &&
                  std::ranges::count(each.second.last->unreached, node) > 0;
         });
}

std::vector<std::pair<NodeId, std::string>> Liveness::new_zones(const metadata::MapRecord& map) const {
  std::map<NodeId, std::string> said;
  bool all = true;
  for (const auto& drive : map.drives) {
    const NodeId node = node_of(drive.domain);
    const auto found = nodes_.find(node);
    const bool says = found != nodes_.end() && found->second.last && !found->second.last->zone.empty();
    const std::string& zone = says ? found->second.last->zone : drive.zone;
    all &= drive.leaving || !zone.empty();
    if (zone != drive.zone) said[node] = zone;
  }
  if (!all && !has_zones(map)) return {};
  return {said.begin(), said.end()};
}

std::vector<std::set<DriveIndex>> Liveness::cut_off(const metadata::MapRecord& map, Time now) const {
  std::set<std::set<DriveIndex>> all;
  for (const auto& [node, seen] : nodes_) {
    if (!stays(node, now)) continue;
    std::set<DriveIndex> drives;
    for (const auto& [other, since] : seen.unreached) {
      if (now - since < kReachPatience || !well(other, now)) continue;
      for (const auto drive : drives_of_node(map, other)) {
        if (is_in(map, drive)) drives.insert(drive);
      }
    }
    if (!drives.empty()) all.insert(std::move(drives));
  }
  return {all.begin(), all.end()};
}

Liveness::Changes Liveness::changes(const metadata::MapRecord& map, Time now) const {
  Changes changes{.zones = new_zones(map), .cut_off = cut_off(map, now)};
  for (const auto& drive : map.drives) {
    const NodeId node = node_of(drive.domain);
    const auto found = nodes_.find(node);
    if (found == nodes_.end()) continue;  // Not in this node's list, which may be incomplete.
    const auto& last = found->second.last;
    const bool heard = well(node, now);
    if (heard && !last) continue;  // No heartbeat since this node became leader, but not timed out yet.
    if (heard && last->state == NodeState::leaving) {
      if (!drive.out && may_leave(node, now)) changes.out.push_back(drive.index);
      continue;
    }
    const Hello::Drive* const said = heard ? find_well(*last, drive) : nullptr;
    const bool in = said != nullptr;
    // Recorded in the change that marks the drive in, so that no drive of unknown size is used.
    const std::uint64_t capacity = in ? noted_capacity(drive.capacity_bytes, said->capacity_bytes) : 0;
    const bool is_deferred = now < resizing_until_ && drive.capacity_bytes != 0;
    if (in && capacity != drive.capacity_bytes && !is_deferred) changes.capacities.emplace_back(drive.index, capacity);
    if (in && said->for_metadata != drive.for_metadata)
      changes.for_metadata.emplace_back(drive.index, said->for_metadata);
    if (in && drive.out && last->state != NodeState::closing && may_return(node, now))
      changes.in.push_back(drive.index);
    if (!in && !drive.out) changes.out.push_back(drive.index);
    if (!in || drive.out) continue;
    const bool closing = last->state == NodeState::closing && (drive.closing || may_close(node, now));
    if (closing && !drive.closing) changes.closing.push_back(drive.index);
    if (!closing && drive.closing) changes.reopening.push_back(drive.index);
  }
  return changes;
}

std::set<DriveIndex> Liveness::closed_drives(const metadata::MapRecord& map) const {
  std::map<DriveIndex, DriveCondition> drives_in;
  for (const auto& drive : map.drives) {
    if (drive.out) continue;
    const auto node = nodes_.find(node_of(drive.domain));
    const bool is_known = node != nodes_.end() && node->second.last;
    const Hello::Drive* const reported = is_known ? find_well(*node->second.last, drive) : nullptr;
    const DriveCondition condition = reported == nullptr ? DriveCondition{} : reported->condition;
    if (is_compared(condition, drive.for_metadata)) drives_in[drive.index] = condition;
  }
  return drives_to_close(drives_in);
}

std::vector<DriveIndex> Liveness::new_strangers(const metadata::MapRecord& map, Time now) {
  std::vector<DriveIndex> found;
  for (const auto& drive : map.drives) {
    const NodeId node = node_of(drive.domain);
    if (!drive.out || !well(node, now) || !has_stranger(nodes_.at(node).last, drive)) {
      strangers_.erase(drive.index);
      continue;
    }
    Stranger& stranger = strangers_.try_emplace(drive.index, Stranger{.since = now}).first->second;
    if (now - stranger.since >= kSilenceMax && !std::exchange(stranger.named, true)) found.push_back(drive.index);
  }
  return found;
}

bool Liveness::histories_differ(Time since) const {
  std::optional<std::uint64_t> one;
  for (const auto& [node, seen] : nodes_) {
    if (!seen.history || seen.history_at <= since) continue;
    if (one.value_or(*seen.history) != *seen.history) return true;
    one = seen.history;
  }
  return false;
}

LeaseId Liveness::open_lease(const Seen& seen, metadata::GroupId group) {
  if (!seen.last || seen.last->other_open_leases.size() < group.value) return LeaseId{0};
  return group.value == 0 ? seen.last->first_open_lease : seen.last->other_open_leases[group.value - std::size_t{1}];
}

LeaseId Liveness::first_open_lease(metadata::GroupId group) const {
  if (nodes_.empty() || histories_differ(Time::min())) return LeaseId{0};
  LeaseId first{UINT64_MAX};
  for (const auto& [node, seen] : nodes_) first = std::min(first, open_lease(seen, group));
  return first;
}

LeaseId Liveness::first_open_lease_heard(metadata::GroupId group, Time now) const {
  if (histories_differ(Time::min())) return LeaseId{0};
  LeaseId first{UINT64_MAX};
  std::size_t heard = 0;
  bool from_the_beginning = true;
  for (const auto& [node, seen] : nodes_) {
    if (now - seen.heard_at >= kLeasePatience) continue;
    first = std::min(first, open_lease(seen, group));
    from_the_beginning = from_the_beginning && seen.history == 0;
    ++heard;
  }
  if (heard < nodes_.size() && !from_the_beginning) return LeaseId{0};
  return 2 * heard > nodes_.size() ? first : LeaseId{0};
}

std::uint64_t Liveness::reads_since(metadata::GroupId group, Time now) const {
  if (histories_differ(now - kReadersPatience)) return 0;
  std::uint64_t first = metadata::kNeverFreed;
  for (const auto& [node, seen] : nodes_) {
    if (now - seen.heard_at >= kReadersPatience) continue;
    if (!seen.last) return 0;
    const auto& said = seen.last->reads_since;  // Empty from older releases: their readers have the grace period.
    if (group.value < said.size()) first = std::min(first, said[group.value]);
  }
  return first;
}

}  // namespace firn::server
