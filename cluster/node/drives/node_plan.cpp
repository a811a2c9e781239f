#include "firn/node/drives/node_plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"

namespace firn::server {

Result<NodeSurvey> survey_drives(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked) {
  NodeSurvey survey{.shape = asked};
  const FoundDirectory* first = nullptr;
  std::set<DriveIndex> indexes;
  for (const auto& directory : found) {
    survey.begun |= directory.has_metadata;
    survey.has_records |= directory.inspection.has_records;
    if (directory.metadata == MetadataKind::single) {
      return refusal(
          directory.path.string() +
          " holds the metadata of a standalone server; to convert it to a cluster node, run `firn metadata " +
          "become-cluster`");
    }
    if (auto ours = check_contents(directory); !ours) return std::move(ours).error();
    if (!is_drive(directory)) continue;
    if (first == nullptr) first = &directory;
    if (auto same = check_same_cluster(directory, *first); !same) return std::move(same).error();
    const auto index = directory.inspection.identity->index;
    if (const auto total = directory.inspection.identity->drives; total != 0) survey.drives_total = total;
    if (!indexes.insert(index).second) {
      return refusal(directory.path.string() + " and another directory both identify as " + spelled(index) +
                     ": one was replaced by the other, or is a copy of it");
    }
  }
  const auto failed = [](const FoundDirectory& directory) { return directory.failure.has_value(); };
  if (!found.empty() && std::ranges::all_of(found, failed)) {
    return refusal(found.front().path.string() + ": " + found.front().failure->detail);  // The others failed too.
  }
  if (first == nullptr) return survey;
  const auto& identity = *first->inspection.identity;
  if (auto fixed = check_coding(asked, identity.shape); !fixed) return std::move(fixed).error();
  survey.cluster = identity.cluster;
  survey.shape = identity.shape;
  return survey;
}

Result<DrivePlan> plan_node(const std::vector<FoundDirectory>& found, const NodeSurvey& survey,
                            const std::vector<DriveIndex>& own) {
  if (survey.begun ? found.size() < own.size() : found.size() != own.size()) {
    return refusal("this node is registered with " + std::to_string(own.size()) + " drives, and " +
                   std::to_string(found.size()) + " are configured");
  }
  std::vector<DriveIndex> free = own;
  for (const auto& directory : found) {
    if (!is_drive(directory)) continue;
    const auto index = directory.inspection.identity->index;
    if (std::erase(free, index) > 0) continue;
    return refusal(directory.path.string() + " is " + spelled(index) +
                   " of the cluster, which belongs to another node");
  }
  DrivePlan plan{
      .first_start = !survey.begun, .cluster = survey.cluster, .shape = *survey.shape, .drives = survey.drives_total};
  for (const auto& directory : found) {
    if (survey.begun && !is_drive(directory)) {
      plan.unplaced.push_back(place_of({}, directory, false));
      continue;
    }
    const DriveIndex index = is_drive(directory) ? directory.inspection.identity->index : free.front();
    std::erase(free, index);
    plan.places.push_back(place_of(index, directory, plan.first_start));
  }
  std::ranges::sort(plan.places, {}, &DrivePlan::Place::index);
  return plan;
}

Result<std::vector<DriveIndex>> own_drives(const std::vector<FoundDirectory>& found) {
  std::vector<DriveIndex> own;
  for (const auto& directory : found) {
    if (is_drive(directory)) own.push_back(directory.inspection.identity->index);
  }
  if (own.empty()) return refusal("none of the directories is a Firn drive");
  return own;
}

bool order_is_certain(const std::vector<FoundDirectory>& placed, std::size_t missing) {
  if (placed.size() != missing) return false;
  return missing == 1 || std::ranges::all_of(placed, is_empty);
}

}  // namespace firn::server
