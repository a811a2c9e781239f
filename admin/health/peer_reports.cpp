#include "health/peer_reports.h"

#include <algorithm>
#include <set>
#include <utility>

namespace firn::server::health {

void PeerReports::update(const std::map<NodeId, Result<Hello>>& heartbeats) {
  std::erase_if(reports_, [&](const auto& each) { return !heartbeats.contains(each.first); });
  stale_.clear();
  for (const auto& [node, heartbeat] : heartbeats) {
    NodeReport& report = reports_[node];
    report.problems.clear();
    for (NodeReport::Drive& drive : report.drives) drive.why.clear();
    if (!heartbeat) continue;
    if (heartbeat->stale) stale_.insert(node);
    if (const auto& received = heartbeat->report) report = *received;
  }
}

void PeerReports::merge_into(std::vector<Problem>& problems, NodeId own) const {
  // Where several nodes describe one problem, all show the message of the node with the lowest number.
  std::set<std::size_t> reworded;
  for (const auto& [node, report] : reports_) {
    for (const Problem& theirs : report.problems) {
      const auto same = std::ranges::find_if(problems, [&](const Problem& each) { return is_same(each, theirs); });
      const auto position = static_cast<std::size_t>(same - problems.begin());
      if (same != problems.end()) {
        same->since_ms = std::min(same->since_ms, theirs.since_ms);
        if (theirs.local && node < own && reworded.insert(position).second) same->message = theirs.message;
      } else if (theirs.local) {
        problems.push_back(theirs);
        reworded.insert(position);
      }
    }
  }
}

const NodeReport::Drive* PeerReports::find_drive(NodeId node, DriveIndex drive) const {
  const auto report = reports_.find(node);
  if (report == reports_.end()) return nullptr;
  const auto found = std::ranges::find(report->second.drives, drive, &NodeReport::Drive::index);
  return found == report->second.drives.end() ? nullptr : &*found;
}

}  // namespace firn::server::health
