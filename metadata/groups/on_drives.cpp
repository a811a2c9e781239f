#include "groups/on_drives.h"

#include <algorithm>
#include <string>
#include <system_error>

#include "files/posix_file.h"
#include "firn/base/try.h"
#include "log/log_set.h"

namespace firn::metadata {
namespace {

bool has_group(const std::vector<Node::Drive>& drives, GroupId group) {
  return std::ranges::any_of(drives, [group](const Node::Drive& drive) {
    const auto record = read_log_set(group_directory(drive.directory, group));
    return !record || record->has_value();  // An unreadable record counts as present.
  });
}

}  // namespace

std::filesystem::path group_directory(const std::filesystem::path& drive, GroupId group) {
  return group.value == 0 ? drive : drive / "meta" / ("group-" + std::to_string(group.value));
}

Node::ClusterOptions options_of_group(const Node::ClusterOptions& all, GroupId group) {
  Node::ClusterOptions options = all;
  options.local.group = group;
  options.local.block_cache_bytes /= all.groups;
  for (Node::Drive& drive : options.local.drives) drive.directory = group_directory(drive.directory, group);
  return options;
}

std::uint16_t Node::groups_on(const std::vector<Drive>& drives) {
  if (!has_group(drives, GroupId{0})) return 0;
  std::uint16_t groups = 1;
  while (groups < kGroupsMax && has_group(drives, GroupId{groups})) ++groups;
  return groups;
}

Result<> check_not_forcing(const std::vector<Node::Drive>& drives) {
  LogSetRecord newest;  // A drive that was down has a stale record.
  for (const Node::Drive& drive : drives) {
    const auto record = read_log_set(drive.directory);
    if (record && *record && (*record)->number > newest.number) newest = **record;
  }
  if (!newest.forcing) return {};
  return client_error(Errc::invalid_argument,
                      "a forced membership change was interrupted on these drives: repeat `firn metadata "
                      "force-membership --accept-loss`");
}

Result<> settle_groups(const std::vector<Node::Drive>& drives, std::uint16_t groups) {
  if (const std::uint16_t found = Node::groups_on(drives); found != 0) {
    if (found == groups) return {};
    return client_error(
        Errc::invalid_argument,
        "the cluster has " + std::to_string(found) + (found == 1 ? " metadata group" : " metadata groups") +
            "; the number is fixed when a cluster is created and cannot be changed to " + std::to_string(groups));
  }
  for (const Node::Drive& drive : drives) {
    for (GroupId group{1}; group.value < kGroupsMax; ++group.value) {
      const auto directory = group_directory(drive.directory, group);
      std::error_code code;
      std::filesystem::remove_all(directory, code);
      if (code) return system_error(code.value(), "clear " + directory.string());
    }
  }
  return {};
}

}  // namespace firn::metadata
