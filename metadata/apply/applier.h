#pragma once

#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "apply/fences.h"
#include "apply/log_entry.h"
#include "apply/sets.h"
#include "apply/transaction.h"
#include "command/command.h"
#include "rows/rows.h"

namespace firn::metadata {

/// Whether sweeping a deleted bucket has to go on.
struct SweepState {
  bool more = false;
};

/// The result that a command returns to its proposer.
using AnswerValue = std::variant<Unit, Bucket, Committed, std::vector<Deleted>, Upload, Part, Completed, LeaseId,
                                 SweepState, TypedResponse>;
using Answer = Result<AnswerValue>;

/// How a command came out.
struct Outcome {
  Answer answer;
  std::optional<Bucket> created, removed;  ///< For updating in-memory bucket tables.
  std::vector<Bucket> changed;             ///< Each replaces the row of its name in that table.
  std::optional<MapRecord> map;            ///< The cluster map, when it was changed.
};

/// Decides commands, one after another: a function of state and entry, with no clock, random number or thread.
///
/// Threads: one.
class Applier {
 public:
  /// Loads the progress of `group` from `state`. Errc::unsupported_version if its feature level is above `known_level`.
  static Result<Applier> open(const Reader& state, GroupId group = {}, std::uint32_t known_level = kFeatureLevel);

  /// Applies the entry at `index`, which must follow the previous one. `changes`, an empty overlay on the state,
  /// receives the writes, including the progress row. An error, unlike a rejection in the outcome, means that the state
  /// is unreadable or the command unknown. No further entry may then be applied.
  Result<Outcome> apply(std::uint64_t index, const LogEntry& entry, Transaction& changes);
  /// Applies a bare command.
  Result<Outcome> apply(std::uint64_t index, std::string_view command, Transaction& changes) {
    return apply(index, LogEntry{.command = command}, changes);
  }

  const Progress& progress() const { return progress_; }

 private:
  Applier(Progress progress, Sets sets, Fences fences, std::uint32_t known_level)
      : progress_(progress), sets_(std::move(sets)), fences_(std::move(fences)), known_level_(known_level) {}
  Result<Outcome> apply_command(std::uint64_t index, std::string_view entry, Transaction& changes);
  Result<Outcome> apply_leap(std::uint64_t index, std::string_view payload, Transaction& changes);

  Progress progress_;
  Sets sets_;
  Fences fences_;
  std::uint32_t known_level_;
};

}  // namespace firn::metadata
