#pragma once

#include <string>
#include <string_view>

#include "firn/base/ids.h"

namespace firn {

/// Uses the kernel's random generator, which ids and secrets require.
Uuid random_uuid();
/// `count` characters drawn evenly from `alphabet`.
std::string random_text(std::string_view alphabet, std::size_t count);

}  // namespace firn
