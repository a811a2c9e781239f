#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::server {

/// One node's part in a plan of `firn recover`, which its next start carries out:
/// docs/internals/formats/recovery-mark.md.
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
  std::string backup;   ///< A path.
  std::string failure;  ///< From Phase::reverting on.
  /// A restore on a node that had metadata, or a rejoin after one.
  bool is_undoable = false;
  std::string earlier_plan = {};  ///< The `undoable_plan` of the mark that this one has replaced.

  bool is_pending() const { return phase < Phase::failed; }
  /// The restore that this node can undo, or empty. A plan that has failed leaves the earlier one in force.
  std::string undoable_plan() const {
    if (phase != Phase::done) return earlier_plan;
    return role == Role::restore && is_undoable ? plan : std::string();
  }
  bool can_undo() const { return !is_pending() && !undoable_plan().empty(); }
  /// The node's metadata comes from a recovery that is not finished.
  bool has_recovered() const { return phase == Phase::done || can_undo(); }
  /// Whether an undo, by this node or another, would need the extents that are freed now.
  bool keeps_freed() const { return can_undo() || (phase == Phase::done && is_undoable); }
};

std::string_view to_string(RecoveryMark::Role role);
/// Errc::invalid_argument for an unknown name.
Result<RecoveryMark::Role> parse_role(std::string_view name);
/// The id is part of a directory's name.
bool is_plan_id(std::string_view text);

std::string encode(const RecoveryMark& mark);
Result<RecoveryMark> decode_recovery_mark(std::string_view text);

}  // namespace firn::server
