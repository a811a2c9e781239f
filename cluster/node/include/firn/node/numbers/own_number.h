#pragma once

#include <functional>
#include <string>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/config/config.h"

namespace firn::server {

struct NumberSearch {
  /// Called before other nodes are asked, and with each new reason to wait. Returns a running runtime.
  std::function<Result<Runtime*>(const std::string& why)> waits;
  std::function<bool()> stopping;
};

/// For --membership cluster: replaces the list and the own position in `config` by the numbering on the drives, or by
/// that of a member. Erases the drives of a drained node once the cluster has retired it and admitted its address
/// again.
///
/// Threads: blocks the main thread. Errc::cancelled once `stopping` returns true.
Result<> find_own_number(config::Config& config, const NumberSearch& search);

}  // namespace firn::server
