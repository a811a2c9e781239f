#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/config/config.h"

namespace firn::config {

/// Does what a shell would have done for a path that never passed through one: removes surrounding white space and
/// quotes, and expands a leading ~ or $NAME. Errc::invalid_argument for a stray quote or a control character.
Result<std::string> clean_path(std::string_view text, const Environment& environment);

/// Rejects a directory name that is an unexpanded pattern, such as {1..4} or *, unless that directory exists.
Result<> check_no_pattern(const std::string& directory);

}  // namespace firn::config
