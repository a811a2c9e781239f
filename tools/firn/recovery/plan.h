#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/clock.h"
#include "recovery/survey.h"

namespace firn::cli {

// Chooses and describes the plan of `firn recover` from a survey of the nodes. No I/O.

struct RecoveryPlan {
  enum class Kind : std::uint8_t {
    none,     ///< The metadata has a leader, and no node is stale.
    wait,     ///< The nodes need no help.
    force,    ///< `node` becomes the only voter.
    restore,  ///< `node` restores a backup.
    rejoin,   ///< The stale nodes copy the metadata of `node`.
    undo,     ///< `node` returns to the metadata that it had before a restore.
  };
  Kind kind = Kind::none;
  std::uint64_t node = 0;
};

struct SurveyedBackup {
  std::string name = {};  ///< Empty if there is none.
  std::uint64_t log_entries = 0;
  UnixMs time_ms = 0;
  std::string erasure = {};  ///< The coding of new objects at that time.
  bool is_held = false;      ///< The drives have kept the data that it refers to.
};

/// `newest` is the last scheduled backup. It is restored if every node's metadata is older.
RecoveryPlan choose_plan(const Survey& survey, bool names_backup, const SurveyedBackup& newest = {});

/// Takes the last restore back. Its kind is `none` if no node can do that.
RecoveryPlan choose_undo(const Survey& survey);

/// Changes when the plan would lose something else.
std::string plan_id(const RecoveryPlan& plan, const Survey& survey, const std::string& backup);

/// The node that has a leader and the newest history; null if none has a leader.
const SurveyedNode* find_led_node(const Survey& survey);
/// Whether `node` has metadata from before a recovery that `led` has been through.
bool is_stale(const SurveyedNode& node, const SurveyedNode& led);

/// Returns a human-readable description of the plan and of the data that it loses.
std::string describe(const RecoveryPlan& plan, const Survey& survey, const SurveyedBackup& backup);

}  // namespace firn::cli
