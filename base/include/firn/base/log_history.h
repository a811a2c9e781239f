#pragma once

#include <string>
#include <vector>

namespace firn::log {

/// The last 1,000 lines of level info and above, oldest first, as "TIME LEVEL TEXT". Each text is cut at 1 KiB.
std::vector<std::string> recent_lines();

}  // namespace firn::log
