#pragma once

#include <string>
#include <vector>

#include "rows/key_values.h"

namespace firn::metadata::query {

/// The result of a consistency check of the entire state.
struct CheckReport {
  std::uint64_t rows = 0;
  std::uint64_t objects = 0;
  std::uint64_t parts = 0;
  std::uint64_t problem_count = 0;
  std::vector<std::string> problems;  ///< The first of them.
};

/// Reads every row and cross-checks redundant data: references against records and parts, counters against rows, and
/// queues against their markers. `state` must be a snapshot. An error means that the scan could not finish.
Result<CheckReport> check(const Reader& state);

}  // namespace firn::metadata::query
