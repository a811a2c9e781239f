#pragma once

#include <functional>
#include <map>
#include <string>

#include "test_node.h"

namespace firn::metadata {

/// The writes acknowledged before a crash: key and body of each put, with an empty body for a delete.
using Acknowledged = std::map<std::string, std::string>;

/// How the other process ends.
struct CrashPlan {
  std::string point;        ///< A named crash point, or nothing.
  unsigned hit = 1;         ///< At which of its hits.
  unsigned kill_after = 0;  ///< Acknowledgements until it is killed from outside; 0: never.
  unsigned puts_max = 400;  ///< The process exits after this many puts.
  std::uint64_t seed = 0;
  std::function<void(TestNode&, unsigned put)> before_put;  ///< Called in the other process.
};

/// Starts the node in another process, writes and deletes until the process ends, and gives what was acknowledged, laid
/// over `before`. Keys whose last change was not answered are left in `open`: they may be either.
struct CrashOutcome {
  Acknowledged acknowledged;
  Acknowledged open;  ///< Key and the body that the unanswered change would give it.
  bool crashed = false;
};
CrashOutcome crash(TestNode& node, const CrashPlan& plan, const Acknowledged& before);

/// Starts the node in another process. Returns the first difference between its state and the acknowledged writes, if
/// any. The state resolves `outcome.open`.
std::string what_is_lost(TestNode& node, CrashOutcome& outcome);

}  // namespace firn::metadata
