#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::server {

/// One node's part in a plan of `firn recover`, which its next start carries out: docs/formats/recovery-mark.md.
struct RecoveryMark {
  enum class Role : std::uint8_t {
    force,    ///< It becomes the only voter.
    restore,  ///< Its metadata is replaced by a backup.
    rejoin,   ///< Its metadata is set aside, and copied from the leader.
    undo,     ///< It returns to the metadata that a restore has set aside.
  };
  enum class Phase : std::uint8_t { accepted, begun, set_aside, reverting, failed, done };

  std::string plan;  ///< Hexadecimal digits.
  Role role = Role::force;
  Phase phase = Phase::accepted;
  UnixMs accepted_ms = 0;
  std::string backup;              ///< A path.
  std::string failure;             ///< From Phase::reverting on.
  bool replaces_metadata = false;  ///< The node had metadata when the plan was accepted.
  std::string undone_plan = {};    ///< The plan that this one takes back.

  bool is_pending() const { return phase < Phase::failed; }
  /// The node's metadata comes from a recovery. After an undo that has failed, that is the earlier one.
  bool has_recovered() const { return phase == Phase::done || (phase == Phase::failed && !undone_plan.empty()); }
  bool can_undo() const {
    return phase == Phase::done && replaces_metadata && (role == Role::restore || role == Role::undo);
  }
};

std::string_view to_string(RecoveryMark::Role role);
/// Errc::invalid_argument for an unknown name.
Result<RecoveryMark::Role> parse_role(std::string_view name);
/// The id is part of a directory's name.
bool is_plan_id(std::string_view text);

std::string encode(const RecoveryMark& mark);
Result<RecoveryMark> decode_recovery_mark(std::string_view text);

}  // namespace firn::server
