#pragma once

#include <filesystem>
#include <vector>

#include "firn/metadata/node.h"

namespace firn::metadata {

/// A group's root directory on a drive: the drive itself for group 0, and a subdirectory of `meta` for the others.
std::filesystem::path group_directory(const std::filesystem::path& drive, GroupId group);

/// Derives one group's options from `all`. The transport is still the shared one.
Node::ClusterOptions options_of_group(const Node::ClusterOptions& all, GroupId group);

/// Errc::invalid_argument while force_groups is not done with these drives.
Result<> check_not_forcing(const std::vector<Node::Drive>& drives);

/// Checks that drives with metadata have exactly `groups` groups, and removes the leftovers of an interrupted first
/// start. Group 0 is created last, so its presence implies the others. Errc::invalid_argument.
Result<> settle_groups(const std::vector<Node::Drive>& drives, std::uint16_t groups);

}  // namespace firn::metadata
