#pragma once

#include <string>

namespace firn::config {

/// Returns the man page firnd(1) in roff, generated from the table of settings.
std::string settings_manual();

}  // namespace firn::config
