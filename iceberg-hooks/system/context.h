#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include "firn/base/clock.h"
#include "firn/iceberg/system_tables.h"

namespace firn::iceberg::system {

/// All parts outlive it.
struct Context : SystemTables::Parts {
  Runtime& runtime;
  const SystemTableOptions& options;
  const Clock& clock;

  /// A table whose rows are this late is stalled.
  std::chrono::milliseconds lateness_max() const {
    return std::max<std::chrono::milliseconds>(6 * options.commit_interval, std::chrono::minutes(1));
  }
};

/// For administrators.
inline std::string describe(const Error& failure) {
  if (!failure.message.empty()) return failure.message;
  return std::string(to_string(failure.code)) + (failure.detail.empty() ? "" : ": " + failure.detail);
}

}  // namespace firn::iceberg::system
