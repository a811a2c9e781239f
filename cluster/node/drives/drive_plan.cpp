#include "firn/node/drives/drive_plan.h"

#include <algorithm>
#include <map>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/config/config.h"

namespace firn::server {
namespace {

using State = volume::DriveInspection::State;

/// Four drives get 2+2 and five get 3+2, as on MinIO.
constexpr std::size_t kDefaultShapeDrivesMin = 4;

std::string why_without(const FoundDirectory& directory) {
  if (directory.failure) return directory.failure->detail;
  return directory.unmounted ? "empty, and not mounted as the other drives are" : "not there";
}

Error disagreement(const FoundDirectory& directory, const FoundDirectory& first) {
  return refusal(directory.path.string() + " and " + first.path.string() + " have conflicting cluster parameters");
}

/// Drives that were converted to a cluster node must not start as standalone, although their identities are unchanged.
Result<> refuse_cluster(const std::vector<FoundDirectory>& found) {
  for (const auto& directory : found) {
    if (directory.metadata != MetadataKind::cluster) continue;
    return refusal(directory.path.string() + " holds the metadata of a cluster: start its node with --nodes");
  }
  return {};
}

Result<DrivePlan> plan_first_start(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked) {
  for (const auto& directory : found) {
    if (directory.failure) return refusal(directory.path.string() + ": " + directory.failure->detail);
  }
  const auto data_drives = static_cast<std::size_t>(std::ranges::count(found, false, &FoundDirectory::for_metadata));
  if (data_drives < 2) return refusal("erasure coding needs at least two drives: list more, or use --data DIR");
  if (!asked && data_drives < kDefaultShapeDrivesMin) {
    // With one parity shard, writes stop when a drive is out.
    return refusal("the default erasure coding needs four drives and " + std::to_string(data_drives) +
                   " are configured: choose one with --erasure, for example --erasure " +
                   (data_drives > 2 ? "1+2" : "1+1"));
  }
  auto fitting = kDefaultShape;
  if (!asked && data_drives < fitting.total()) fitting.data = static_cast<std::uint8_t>(data_drives - fitting.parity);
  DrivePlan plan{.first_start = true, .shape = asked.value_or(fitting)};
  if (plan.shape.total() > data_drives) {
    return refusal("erasure coding " + config::to_string(plan.shape) + " needs " + std::to_string(plan.shape.total()) +
                   " drives and " + std::to_string(data_drives) + " are configured");
  }
  if (auto whole = check_metadata_drives(found, plan.shape.parity + 1U); !whole) return std::move(whole).error();
  plan.drives = static_cast<std::uint16_t>(found.size());
  for (std::uint16_t i = 0; i < plan.drives; ++i) {
    plan.places.push_back({.index = DriveIndex{i},
                           .action = DrivePlan::Action::format,
                           .path = found[i].path,
                           .for_metadata = found[i].for_metadata});
  }
  return plan;
}

/// Checks that all drives agree about their cluster.
Result<> check_identities(const std::vector<FoundDirectory>& found, const FoundDirectory& first) {
  const auto& expected = *first.inspection.identity;
  std::map<DriveIndex, const FoundDirectory*> by_index;
  for (const auto& directory : found) {
    if (!is_drive(directory)) continue;
    const auto& identity = *directory.inspection.identity;
    if (auto same = check_same_cluster(directory, first); !same) return same;
    if (identity.drives != expected.drives || identity.index.value >= identity.drives) {
      return disagreement(directory, first);
    }
    const auto [there, added] = by_index.emplace(identity.index, &directory);
    if (!added) {
      return refusal(directory.path.string() + " and " + there->second->path.string() + " both identify as " +
                     spelled(identity.index) + ": one was replaced by the other, or is a copy of it");
    }
  }
  if (found.size() > expected.drives) {
    return refusal(
        "the cluster has " + std::to_string(expected.drives) + " drives and " + std::to_string(found.size()) +
        " directories are configured" +
        (found.back().for_metadata ? ". A standalone server takes --metadata-drives only at its first start" : ""));
  }
  return {};
}

/// The index for an unformatted directory: its position in the list if that index is free, or else any free one.
DriveIndex free_index(std::map<DriveIndex, const FoundDirectory*>& by_index, std::size_t place, std::uint16_t drives) {
  const DriveIndex own{static_cast<std::uint16_t>(place)};
  if (own.value < drives && !by_index.contains(own)) return own;
  for (std::uint16_t i = 0; i < drives; ++i) {
    if (!by_index.contains(DriveIndex{i})) return DriveIndex{i};
  }
  FIRN_ASSERT(false && "more directories than drives");
  return own;
}

std::map<DriveIndex, const FoundDirectory*> assign(const std::vector<FoundDirectory>& found, std::uint16_t drives) {
  std::map<DriveIndex, const FoundDirectory*> by_index;
  for (const auto& directory : found) {
    if (is_drive(directory)) by_index.emplace(directory.inspection.identity->index, &directory);
  }
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (!is_drive(found[i])) by_index.emplace(free_index(by_index, i, drives), &found[i]);
  }
  return by_index;
}

Result<> enough(const DrivePlan& plan) {
  std::string missing;
  std::size_t lost = 0;
  for (const auto& place : plan.places) {
    if (place.action == DrivePlan::Action::open) continue;
    ++lost;
    missing += "\n  " + spelled(place.index) + ": " + why_missing(place);
  }
  if (lost <= plan.shape.parity) return {};
  return refusal(std::to_string(lost) + " of " + std::to_string(plan.drives) + " drives are missing, and " +
                 config::to_string(plan.shape) + " survives the loss of " + std::to_string(plan.shape.parity) + ":" +
                 missing);
}

/// A first start was cut short while it formatted: no drive has had metadata, and the rest is still empty.
bool first_start_unfinished(const std::vector<FoundDirectory>& found, std::uint16_t drives) {
  return found.size() == drives && std::none_of(found.begin(), found.end(), [](const auto& directory) {
           return directory.has_metadata || directory.failure || directory.unmounted;
         });
}

bool holds_records(const std::vector<FoundDirectory>& found) {
  return std::any_of(found.begin(), found.end(), [](const auto& drive) { return drive.inspection.has_records; });
}

}  // namespace

bool is_drive(const FoundDirectory& directory) {
  return !directory.failure && directory.inspection.state == State::drive;
}

bool is_empty(const FoundDirectory& directory) {
  return !directory.failure && !directory.unmounted && directory.inspection.state == State::empty;
}

bool was_added(const FoundDirectory& directory) {
  return is_drive(directory) && directory.inspection.identity->drives == 0;
}

std::string why_missing(const DrivePlan::Place& place) {
  const std::string why = place.action == DrivePlan::Action::format ? "empty" : place.why;
  return place.path.empty() ? why : place.path.string() + ", " + why;
}

DrivePlan::Place place_of(DriveIndex index, const FoundDirectory& directory, bool first_start) {
  DrivePlan::Place place{.index = index, .path = directory.path, .for_metadata = directory.for_metadata};
  const bool to_be_made =
      first_start && !directory.failure && !directory.unmounted && directory.inspection.state == State::absent;
  if (is_drive(directory)) {
    place.drive = directory.inspection.identity->drive;
    place.added = was_added(directory);
  } else if (is_empty(directory) || to_be_made) {
    place.action = DrivePlan::Action::format;
  } else {
    place.action = DrivePlan::Action::without;
    place.why = why_without(directory);
  }
  return place;
}

Result<> check_contents(const FoundDirectory& directory) {
  if (directory.failure || directory.inspection.state != State::foreign) return {};
  return refusal(directory.path.string() + " is not empty and is not a Firn drive. Use an empty or new directory.");
}

Result<> check_same_cluster(const FoundDirectory& directory, const FoundDirectory& first) {
  const auto& identity = *directory.inspection.identity;
  const auto& expected = *first.inspection.identity;
  if (identity.cluster != expected.cluster) {
    return refusal(directory.path.string() + " and " + first.path.string() + " belong to different clusters (" +
                   to_string(identity.cluster) + " and " + to_string(expected.cluster) + ")");
  }
  if (identity.shape != expected.shape) return disagreement(directory, first);
  return {};
}

Result<> check_metadata_drives(const std::vector<FoundDirectory>& found, std::size_t copies) {
  const auto listed = static_cast<std::size_t>(std::ranges::count(found, true, &FoundDirectory::for_metadata));
  if (listed == 0 || listed >= copies) return {};
  return refusal("--metadata-drives needs " + std::to_string(copies) + " directories, one for each copy of the " +
                 "metadata, and lists " + std::to_string(listed) + ". A copy on a data drive would delay every commit");
}

Result<> check_coding(std::optional<erasure::Shape> asked, erasure::Shape made_with) {
  if (!asked || *asked == made_with) return {};
  return refusal(
      "--erasure " + config::to_string(*asked) + ": these drives were formatted with " + config::to_string(made_with) +
      ", which is fixed. Leave --erasure out. A cluster changes the coding of new objects with `firn erasure set`");
}

Result<DrivePlan> plan_drives(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked) {
  for (const auto& directory : found) {
    if (auto ours = check_contents(directory); !ours) return std::move(ours).error();
  }
  if (auto single = refuse_cluster(found); !single) return std::move(single).error();
  const auto first = std::find_if(found.begin(), found.end(), is_drive);
  if (first == found.end()) return plan_first_start(found, asked);
  if (auto same = check_identities(found, *first); !same) return std::move(same).error();

  const auto& identity = *first->inspection.identity;
  if (auto fixed = check_coding(asked, identity.shape); !fixed) return std::move(fixed).error();
  DrivePlan plan{.first_start = first_start_unfinished(found, identity.drives),
                 .cluster = identity.cluster,
                 .shape = identity.shape,
                 .drives = identity.drives};
  const auto by_index = assign(found, plan.drives);
  for (std::uint16_t i = 0; i < plan.drives; ++i) {
    const DriveIndex index{i};
    const auto directory = by_index.find(index);
    if (directory != by_index.end()) {
      plan.places.push_back(place_of(index, *directory->second, plan.first_start));
    } else {
      plan.places.push_back({.index = index, .action = DrivePlan::Action::without, .why = std::string(kNotNamed)});
    }
  }
  if (plan.first_start) {
    plan.metadata_is_lost = holds_records(found);
    return plan;
  }
  if (auto sufficient = enough(plan); !sufficient) return std::move(sufficient).error();
  return plan;
}

}  // namespace firn::server
