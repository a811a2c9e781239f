// The commands that replay another site's log and store its scan.
#include <algorithm>
#include <any>
#include <optional>
#include <string>
#include <utility>

#include "changes/change_hash.h"
#include "changes/change_log.h"
#include "changes/change_rows.h"
#include "replay/replica_versions.h"
#include "site_settings/replay_setting.h"
#include "sites/bindings.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

using Kind = Change::Kind;

/// The binding of a replica whose log ends at `position`.
Result<Binding> load_replica_at(const Context& context, BucketId bucket, const Position& position) {
  TRY_LET(Binding binding, load_replica(context, bucket));
  TRY_LET(const LogHead head, load_head(context.state, bucket));
  if (head.position == position) return binding;
  return error(Errc::revision_mismatch,
               "the replica's log is at another position: " + std::to_string(head.position.sequence));
}

Result<> check_chain(const ReplayChanges& command) {
  Position previous = command.after;
  std::uint64_t command_start = previous.sequence + 1;
  for (const Change& change : command.changes) {
    const std::uint64_t sequence = previous.sequence + 1;
    if (change.position != Position{sequence, hash_change(previous.hash, change)}) {
      return error(Errc::site_diverged, "change " + std::to_string(sequence) + " does not continue this site's log");
    }
    if (change.kind > Kind::catalog_changed) {
      return error(Errc::not_implemented,
                   "change " + std::to_string(sequence) + " has an unknown kind: upgrade this site");
    }
    if (change.command != command_start && change.command != sequence) {
      return error(Errc::invalid_argument, "change " + std::to_string(sequence) + " is not the first of its command");
    }
    command_start = change.command;
    previous = change.position;
  }
  return {};
}

bool is_setting(Kind kind) {
  return kind == Kind::entry_put || kind == Kind::entry_removed || kind == Kind::catalog_changed;
}

bool is_term(const Change& change) { return change.kind == Kind::entry_put && change.entry_kind == kWriterKind; }

/// Applies the effect of one change, and returns the record for the local log.
Result<std::optional<Object>> replay(Context& context, Binding& binding, ReplicaVersions& versions,
                                     const Change& change) {
  std::optional<Object> record;
  if (is_beyond_scan(change, binding.sync)) return record;
  if (adds_version(change.kind)) {
    TRY_LET(record, versions.add(change));
  } else if (changes_attributes(change.kind)) {
    TRY_LET(record, versions.change_attributes(change));
  } else if (change.kind == Kind::version_removed) {
    TRY(versions.remove(change));
  } else if (is_term(change)) {
    TRY(adopt_terms(binding, change));
  } else if (is_setting(change.kind)) {
    TRY(replay_setting(context, binding.bucket, change));
  }
  return record;
}

Result<Position> replay_changes(Context& context, const ReplayChanges& command) {
  TRY_LET(Binding binding, load_replica_at(context, command.bucket, command.after));
  TRY(check_chain(command));
  const std::uint64_t holes = binding.holes;
  ReplicaVersions versions(context, binding, command.body);
  for (const Change& change : command.changes) {
    Change row = change;
    TRY_LET(row.record, replay(context, binding, versions, change));
    TRY(append_replayed(context, command.bucket, std::move(row)));
  }
  if (binding.holes != holes || std::ranges::any_of(command.changes, is_term)) TRY(store_binding(context, binding));
  return command.changes.empty() ? command.after : command.changes.back().position;
}

/// All else passes on full drives, as it does at the writer, so that removals behind it can free space.
bool adds_objects(const std::any& request) {
  const auto& command = std::any_cast<const ReplayChanges&>(request);
  return !command.body.hole && std::ranges::any_of(command.changes, [](const Change& change) {
    return change.kind == Kind::put || change.kind == Kind::upload_completed || change.kind == Kind::tags_changed;
  });
}

Error scan_moved() { return error(Errc::revision_mismatch, "the replica's scan is at another point"); }

Result<SyncState> sync_settings(Context& context, const SyncSettings& command) {
  TRY_LET(Binding binding, load_replica_at(context, command.bucket, command.position));
  if (!binding.sync || binding.sync->settings_done || binding.sync->settings_after != command.after)
    return scan_moved();
  for (const Change& row : command.rows) {
    if (!is_setting(row.kind) || is_term(row)) return error(Errc::invalid_argument, "a scanned row is no setting");
    TRY(replay_setting(context, command.bucket, row));
  }
  binding.sync->settings_done = !command.next;
  binding.sync->settings_after = command.next.value_or("");
  TRY(store_binding(context, binding));
  return *binding.sync;
}

/// The binding of a replica whose scan of versions has reached `after`.
Result<Binding> load_scanning(const Context& context, BucketId bucket, const Position& position,
                              const std::optional<ScanPoint>& after) {
  TRY_LET(Binding binding, load_replica_at(context, bucket, position));
  if (!binding.sync || !binding.sync->settings_done) return scan_moved();
  const std::optional<ScanPoint>& scanned = binding.sync->scanned;
  if (scanned.has_value() != after.has_value()) return scan_moved();
  if (after && (scanned->key != after->key || scanned->below_sequence != after->below_sequence)) return scan_moved();
  return binding;
}

Result<Unit> sync_version(Context& context, const SyncVersion& command) {
  TRY_LET(Binding binding, load_scanning(context, command.bucket, command.position, command.after));
  const KeyedVersion& scanned = command.version;
  const std::uint64_t sequence = scanned.object.version.sequence;
  if (!is_unscanned(scanned.key, sequence, command.after) || sequence > command.position.sequence) {
    return error(Errc::invalid_argument, "a scanned version is out of order");
  }
  TRY(ReplicaVersions(context, binding, command.body).add_scanned(scanned));
  binding.sync->scanned = point_after(scanned);
  ++binding.sync->versions;
  binding.sync->bytes += scanned.object.size_bytes;
  return store_binding(context, binding);
}

Result<Unit> finish_sync(Context& context, const FinishSync& command) {
  TRY_LET(Binding binding, load_scanning(context, command.bucket, command.position, command.after));
  if (binding.sync->versions > 0) TRY(lose_local_consumers(context, command.bucket));
  binding.sync.reset();
  return store_binding(context, binding);
}

}  // namespace

extern const CommandType kReplayChanges = command_type<replay_changes>(2, adds_objects);
extern const CommandType kSyncSettings = command_type<sync_settings>(2, always_grows);
extern const CommandType kSyncVersion = command_type<sync_version>(2, always_grows);
extern const CommandType kFinishSync = command_type<finish_sync>(2, never_grows);

}  // namespace firn::metadata
