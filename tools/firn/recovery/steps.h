#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "admin_client.h"
#include "firn/base/result.h"
#include "recovery/survey.h"

namespace firn::cli {

// The parts of `firn recover` that follow an accepted plan. Both can be repeated after an interruption.

/// Waits until the node with this plan's mark has a leader, lets the stale nodes rejoin, and waits for the
/// reconciliation. Returns `reconciliation` as in the status, and `verify` and `problems` unless that waits for drives
/// or nodes.
Result<boost::json::object> follow_recovery(const AdminClient& server, const std::string& plan, const Survey& before);

/// Recovers each tier, ends the pauses, and removes what the nodes have set aside.
Result<boost::json::object> finish_recovery(const AdminClient& server);

}  // namespace firn::cli
