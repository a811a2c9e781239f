#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/clock.h"

namespace firn {

/// A FIRN_INVARIANT that has failed since the process started.
struct Violation {
  std::string place;  ///< The source file's name and the line.
  std::string expression;
  std::uint64_t count = 0;
  UnixMs first_ms = 0;
};

/// One for each place. Threads: any.
std::vector<Violation> invariant_violations();

}  // namespace firn
