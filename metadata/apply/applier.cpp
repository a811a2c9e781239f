#include "apply/applier.h"

#include <algorithm>

#include "apply/context.h"
#include "apply/leap.h"

namespace firn::metadata {
namespace {

/// A rejection follows from the command and the state. These errors instead mean that one of them is unreadable.
bool is_fatal(Errc code) {
  return code == Errc::corrupt || code == Errc::io_error || code == Errc::internal ||
         code == Errc::unsupported_version || code == Errc::cancelled;
}

}  // namespace

Result<Applier> Applier::open(const Reader& state, GroupId group, std::uint32_t known_level) {
  TRY_LET(Progress progress, load_progress(state));
  progress.next_lease = std::max(progress.next_lease, first_lease(group).value);
  if (progress.feature_level > known_level) {
    return error(Errc::unsupported_version, "the state has feature level " + std::to_string(progress.feature_level));
  }
  TRY_LET(Sets sets, Sets::load(state));
  TRY_LET(Fences fences, Fences::load(state));
  return Applier(progress, std::move(sets), std::move(fences), known_level);
}

Result<Outcome> Applier::apply(std::uint64_t index, const LogEntry& entry, Transaction& changes) {
  if (index != progress_.applied_index + 1) {
    return error(Errc::corrupt, "entry " + std::to_string(index) + " does not follow entry " +
                                    std::to_string(progress_.applied_index));
  }
  if (entry.kind == LogEntry::Kind::leap) return apply_leap(index, entry.command, changes);
  const bool refused = entry.kind == LogEntry::Kind::command && fences_.refuses(entry.origin);
  if (entry.kind == LogEntry::Kind::command && !refused) return apply_command(index, entry.command, changes);

  Outcome outcome;
  // Its proposer treats it as never applied, and may have proposed it again.
  if (refused) outcome.answer = error(Errc::cancelled, "the proposal was abandoned");
  if (entry.kind == LogEntry::Kind::fence) fences_.raise(entry.origin, changes);
  progress_.applied_index = index;
  store_progress(changes, progress_);
  return outcome;
}

Result<Outcome> Applier::apply_leap(std::uint64_t index, std::string_view payload, Transaction& changes) {
  TRY_LET(const Leap decoded, decode_leap(payload));
  Progress next = progress_;
  next.applied_index = index;
  if (decoded.agreement) TRY(settle(changes, next, *decoded.agreement));
  TRY(leap(changes, next, decoded.now));
  TRY_LET(sets_, Sets::load(changes));
  Outcome outcome;
  TRY_LET(outcome.map, load<MapRecord>(changes, Family::config, keys::cluster_map()));
  store_progress(changes, next);
  progress_ = next;
  return outcome;
}

Result<Outcome> Applier::apply_command(std::uint64_t index, std::string_view entry, Transaction& changes) {
  TRY_LET(Command command, decode_command(entry, known_level_));

  Outcome outcome;
  Progress next = progress_;
  next.applied_index = index;
  const bool resets_time = command.resets_time && is_too_far_ahead(next.time_ms, command.time_ms);
  next.time_ms = resets_time ? command.time_ms : std::max(next.time_ms, command.time_ms);
  // The first command of a level implies that all nodes support it. A typed command never raises the level that it
  // needs.
  const bool may_raise = !std::holds_alternative<TypedCommand>(command.operation);
  if (may_raise) next.feature_level = std::max(next.feature_level, command.feature_level);
  const Progress refused = next;
  Context context{.state = changes,
                  .progress = next,
                  .sets = sets_,
                  .outcome = outcome,
                  .order = {next.shard_epoch, index},
                  .now_ms = next.time_ms,
                  .command_ms = command.time_ms,
                  .request_id = command.request_id};
  if (command.shard_epoch != progress_.shard_epoch) {
    outcome.answer = error(Errc::stale_epoch, "command of shard epoch " + std::to_string(command.shard_epoch));
  } else {
    outcome.answer = std::visit([&](auto&& operation) { return metadata::apply(context, std::move(operation)); },
                                std::move(command.operation));
  }
  if (!outcome.answer) {
    if (is_fatal(outcome.answer.error().code)) return outcome.answer.error();
    changes.clear();
    outcome.created.reset();
    outcome.removed.reset();
    outcome.changed.clear();
    next = refused;
  }
  store_progress(changes, next);
  progress_ = next;
  return outcome;
}

}  // namespace firn::metadata
