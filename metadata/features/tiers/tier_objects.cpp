// The commands that change a tier and its objects without touching a version.

#include "apply/entries.h"
#include "tiers/tier_rows.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

/// Twice the tier objects of a version of 5 TiB.
constexpr std::size_t kObjectsMax = 50'000;

/// `recovered_epoch` stays 1: after a restore, the remote store of a new tier may hold objects that the backup lacks.
TierState new_tier(const Context& context, const std::string& name) {
  return {.name = name,
          .epoch = context.order.shard_epoch,
          .admitted_epoch = context.order.shard_epoch,
          .queues = std::vector<TierQueueState>(kTierQueues),
          .swept_ms = context.now_ms};
}

Result<> expect_empty_tier(const TierState& tier) {
  if (tier.objects > 0) {
    return client_error(Errc::invalid_request, "Tier " + tier.name + " still holds the data of object versions.");
  }
  if (tier.queue(TierQueue::rechecks).length > 0) {
    return client_error(Errc::invalid_request, "Run `firn tier recover " + tier.name + "` first.");
  }
  if (tier.queue(TierQueue::uploads).length + tier.queue(TierQueue::deletions).length == 0) return {};
  return client_error(Errc::invalid_request, "Tier " + tier.name +
                                                 " has uploads in progress, or objects that wait for deletion "
                                                 "(--tier-delete-after). Try again later.");
}

Result<Unit> change_tier(Context& context, const ChangeTier& command) {
  using Action = ChangeTier::Action;
  TRY(check_limit(command.tier.size(), kEntryKeyBytesMax, "bytes in a tier's name"));
  if (command.tier.empty() || command.tier.find('\0') != std::string::npos || command.action > Action::note_sweep) {
    return error(Errc::invalid_argument, "invalid tier name or action");
  }
  Result<TierState> tier = load_tier(context.state, command.tier);
  if (tier.code() == Errc::not_found) {
    // A restore into more metadata groups leaves the new groups without tiers.
    if (command.action != Action::admit && command.action != Action::begin_recovery) return Unit{};
    tier = new_tier(context, command.tier);
  }
  if (!tier) return std::move(tier).error();
  if (command.action == Action::admit && tier->retired) tier = new_tier(context, command.tier);
  if (command.action == Action::retire) {
    TRY(expect_empty_tier(*tier));
    tier->retired = true;
  }
  if (command.action == Action::reopen) tier->retired = false;
  if (command.action == Action::begin_recovery && tier->needs_recovery() && !tier->recovering()) {
    tier->retired = false;
    tier->recovering_epoch = tier->epoch;
    tier->recovery = {};
    put_row(context.state, kTierFamily, keys::kRecoveryFlag, {});
  }
  if (command.action == Action::note_sweep) tier->swept_ms = context.now_ms;
  store_tier(context.state, *tier);
  return Unit{};
}

Result<Unit> begin_tier_upload(Context& context, const BeginTierUpload& command) {
  TRY(expect_open_tier(context.state, command.tier));
  if (command.payload_bytes == 0 || group_of_tier_object(command.object) != group_of(command.scope)) {
    return error(Errc::invalid_argument, "a tier object is empty or belongs to another metadata group");
  }
  TRY_LET(const auto existing, load_tier_object(context.state, command.object));
  if (existing) return error(Errc::already_exists, "tier object " + to_string(command.object));
  const TierObjectRow row{.tier = command.tier, .payload_bytes = command.payload_bytes, .uploading = true};
  return store_tier_object(context, command.object, row);
}

/// Returns whether the action applies to the object.
Result<bool> change_tier_object(Context& context, const ChangeTierObjects& command, const Uuid& object) {
  using Action = ChangeTierObjects::Action;
  TRY_LET(auto row, load_tier_object(context.state, object));
  const std::optional<TierQueue> queue = row && row->tier == command.tier ? row->queue() : std::nullopt;
  switch (command.action) {
    case Action::renew_upload:
    case Action::abandon_upload:
      if (queue != TierQueue::uploads) return false;
      row->uploading = command.action == Action::renew_upload;
      break;
    case Action::postpone_repack:
      if (queue != TierQueue::repacks) return false;
      break;
    case Action::queue_orphan:
      if (!is_orphan(row, context.now_ms) || group_of_tier_object(object) != group_of(command.scope)) return false;
      if (!row) row = TierObjectRow{.tier = command.tier};
      break;
    case Action::forget:
      if (queue != TierQueue::deletions) return false;
      row.reset();
      break;
    default:
      return error(Errc::invalid_argument, "unknown action on a tier object");
  }
  TRY(store_tier_object(context, object, std::move(row), true));
  return true;
}

Result<std::uint64_t> change_tier_objects(Context& context, const ChangeTierObjects& command) {
  TRY(expect_open_tier(context.state, command.tier));
  TRY(check_limit(command.objects.size(), kObjectsMax, "tier objects in one command"));
  std::uint64_t changed = 0;
  for (const Uuid& object : command.objects) {
    TRY_LET(const bool applies, change_tier_object(context, command, object));
    changed += applies ? 1 : 0;
  }
  return changed;
}

}  // namespace

// Transitions free local space, so full drives must not stop them.
extern const CommandType kChangeTier = command_type<change_tier>(2, never_grows);
extern const CommandType kBeginTierUpload = command_type<begin_tier_upload>(2, never_grows);
extern const CommandType kChangeTierObjects = command_type<change_tier_objects>(2, never_grows);

}  // namespace firn::metadata
