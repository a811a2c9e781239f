#pragma once

#include "command.h"
#include "firn/base/result.h"

namespace firn::cli {

/// A command that declares these two options can be watched. It must change nothing.
inline constexpr Option kWatchOptions[]{
    {"--watch", Option::Kind::flag, "", "Repeat until Ctrl-C. With --json, print one object per line."},
    {"--interval", Option::Kind::number, "SECONDS", "The pause of --watch. Default: 2.", false, 1, 3600},
};

bool is_watched(const Command& command, const Arguments& arguments);

/// Runs the command again and again, and redraws the screen or appends to the output. Returns only for an error that
/// waiting cannot mend, such as a wrong credential.
Error watch(const Command& command, const Arguments& arguments, const Environment& environment);

}  // namespace firn::cli
