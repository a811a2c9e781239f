#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string>

namespace firn::ldap {

/// The progress of the sync job on this node, for the health list.
///
/// Threads: io thread 0.
struct SyncStatus {
  struct User {
    /// The last complete check, or the time when this node's job first saw the user.
    std::chrono::steady_clock::time_point checked = std::chrono::steady_clock::now();
    bool is_state_hidden = false;
  };
  std::map<std::string, User> users;  ///< By entity id.
  std::chrono::seconds overdue_after{0};
  std::size_t paused_removals = 0;
};

}  // namespace firn::ldap
