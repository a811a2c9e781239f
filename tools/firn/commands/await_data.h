#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"

// --wait for the commands that make the cluster move or rebuild data.

namespace firn::cli {

inline constexpr Option kWait{.name = "--wait", .help = "Show the progress, and return when the work is finished."};
inline constexpr Option kStallTimeout{
    .name = "--stall-timeout",
    .kind = Option::Kind::number,
    .placeholder = "SECONDS",
    .help =
        "With --wait: exit with 1 after this long without progress. Default: 300, and --rebuild-after more if a "
        "drive is out.",
    .min = 1,
    .max = UINT32_MAX};

struct DataGoal {
  enum class Kind : std::uint8_t {
    drained_drive,  ///< The drive or node is empty and no shard is missing, so it can be retired.
    drained_node,
    balanced,  ///< The added drive is in, and no move is left.
    rebuilt,   ///< The replaced drive is in, and misses no shard.
  };
  Kind kind = Kind::drained_drive;
  std::uint64_t number = 0;  ///< The drive or the node.
};

/// How far one status is from a goal.
struct DataState {
  enum class Phase : std::uint8_t { moving, repairing, reached, cancelled, impossible };
  Phase phase = Phase::moving;
  std::uint64_t left = 0;  ///< Shard slots while moving, and extents or shards while repairing.
  std::string reason;      ///< For the user, if the work stays in this state.
};
DataState judge(const DataGoal& goal, const boost::json::object& status);

/// Polls the status until the goal is reached, and returns the last one. `status` is the response that began the work.
/// If the node stops responding, it asks the other nodes.
Result<boost::json::object> await_data(const AdminClient& server, const Arguments& arguments, const DataGoal& goal,
                                       boost::json::object status);

}  // namespace firn::cli
