#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "command.h"

namespace firn::cli {

/// All commands in the order of the help. A group comes before its members.
std::span<const Command* const> all_commands();

/// The direct members of a group, or the top-level commands if `group` is empty.
std::vector<const Command*> commands_in(std::string_view group);

/// Accepted before and after every command.
std::span<const Option> global_options();

}  // namespace firn::cli
