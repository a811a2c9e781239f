// The commands of RestoreObject. None of them changes a reference to a tier object.

#include <algorithm>

#include "apply/entries.h"
#include "apply/extents.h"
#include "tiers/tier_rows.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// As in S3, a copy ends at the first midnight UTC after its days.
UnixMs end_of_copy(const Context& context, const TierWork& work) {
  const UnixMs day_ms = std::max<UnixMs>(work.day_ms, 1);
  const UnixMs now_ms = context.command_ms != 0 ? context.command_ms : context.now_ms;
  return (now_ms / day_ms + work.days + 1) * day_ms;
}

std::string work_key(const Object& object) {
  const RestoreSlot slot = restore_slot(&object).value_or(RestoreSlot{});
  return keys::tier_work(slot.tier, slot.queue, slot.position);
}

/// The version must be in a restore queue.
Result<TierWork> load_work(const Reader& state, const Object& object) {
  const std::string key = work_key(object);
  TRY_LET(auto work, load<TierWork>(state, kTierFamily, key));
  if (!work) return corrupt_row(kTierFamily, key, "a restore is in no queue");
  return std::move(*work);
}

Result<KeyedVersion> load_restorable(const Context& context, const RequestRestore& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY_LET(auto found, load_version(context.state, command.bucket, command.key, command.version));
  if (!found) return command.version ? Errc::no_such_version : Errc::no_such_key;
  const Object& object = found->object;
  if (object.delete_marker)
    return command.version ? error(Errc::method_not_allowed) : delete_marker_error(object.version);
  if (!object.tiered) return Errc::invalid_object_state;
  if (object.tiered->restoring) return Errc::restore_in_progress;
  return std::move(*found);
}

Result<bool> request_restore(Context& context, const RequestRestore& command) {
  TRY_LET(const KeyedVersion before, load_restorable(context, command));
  if (command.days == 0) return client_error(Errc::invalid_argument, "Days must be a positive integer.");
  const bool queues = before.object.is_remote();
  Object after = before.object;
  if (queues) {
    after.tiered->restoring = true;
  } else {
    TRY_LET(TierWork terms, load_work(context.state, before.object));
    terms.days = command.days;
    after.tiered->restored_until_ms = end_of_copy(context, terms);
  }
  TRY(rewrite_version(context, command.bucket, before, after,
                      {.kind = Change::Kind::restore_requested, .key = before.key, .cause = command.cause}));
  TRY_LET(TierWork work, load_work(context.state, after));
  work.days = command.days;
  work.cause = command.cause;
  store(context.state, kTierFamily, work_key(after), work);
  return queues;
}

Result<Unit> finish_restore(Context& context, const FinishRestore& command) {
  TRY_LET(const auto before, load_referred(context.state, command.version));
  if (!before || !before->object.tiered || !before->object.tiered->restoring) return Errc::precondition_failed;
  TRY_LET(TierWork work, load_work(context.state, before->object));
  Object after = before->object;
  after.tiered->restoring = false;
  Change change{.kind = Change::Kind::restore_ended, .key = before->key, .cause = {Cause::Kind::maintenance}};
  if (command.body) {
    // The next row inherits the length of a day, for later requests that move the end.
    work.day_ms = command.day_ms;
    store(context.state, kTierFamily, work_key(before->object), work);
    TRY_LET(after.slices, take_body(context, BodyRef(*command.body), after.stored_bytes()));
    after.tiered->restored_until_ms = end_of_copy(context, work);
    change.kind = Change::Kind::restored;
    change.cause = work.cause;
    change.value = after.tiered->tier;
  }
  return rewrite_version(context, command.version.bucket, *before, std::move(after), std::move(change));
}

Result<std::uint64_t> end_restores(Context& context, const EndRestores& command) {
  TRY(check_limit(command.versions.size(), kPageRowsMax, "versions in one command"));
  std::uint64_t ended = 0;
  for (const VersionRef& ref : command.versions) {
    TRY_LET(const auto before, load_referred(context.state, ref));
    if (!before || !before->object.tiered) continue;
    const Tiered& tiered = *before->object.tiered;
    if (tiered.restored_until_ms == 0 || tiered.restored_until_ms > context.command_ms) continue;
    // After a metadata restore, the local copy may be the only one.
    TRY(expect_open_tier(context.state, tiered.tier));
    Object after = before->object;
    after.slices.clear();
    after.tiered->restored_until_ms = 0;
    TRY(rewrite_version(context, ref.bucket, *before, std::move(after),
                        {.kind = Change::Kind::restore_ended, .key = ref.key, .cause = {Cause::Kind::lifecycle}}));
    ++ended;
  }
  return ended;
}

}  // namespace

extern const CommandType kRequestRestore = command_type<request_restore>(2, always_grows);
extern const CommandType kFinishRestore = command_type<finish_restore>(2, always_grows);
extern const CommandType kEndRestores = command_type<end_restores>(2, never_grows);

}  // namespace firn::metadata
