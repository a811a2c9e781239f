// The commands of `firn tier recover`.

#include <algorithm>

#include "apply/entries.h"
#include "rows/bytes.h"
#include "tiers/tier_rows.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// Bounds the batch of one command.
constexpr std::size_t kPiecesMax = 10'000;

Result<TierState> load_recovering(const Context& context, const std::string& name) {
  TRY_LET(TierState tier, load_tier(context.state, name));
  if (!tier.recovering()) return error(Errc::stale_attempt, "tier " + name + " is not being recovered");
  return tier;
}

/// Returns whether all are gone.
Result<bool> erase_found_pieces(KeyValues& state, const std::string& tier) {
  const std::string prefix = keys::found_pieces_prefix(tier);
  std::vector<std::string> rows;
  const auto cursor = state.scan(kTierFamily, prefix, end_of_prefix(prefix));
  for (; cursor->valid() && rows.size() < kPiecesMax; cursor->next()) rows.emplace_back(cursor->key());
  TRY(cursor->status());
  const bool all = !cursor->valid();
  for (const std::string& row : rows) state.erase(kTierFamily, row);
  return all;
}

Result<bool> advance_recovery(Context& context, const AdvanceRecovery& command) {
  TRY_LET(TierState tier, load_recovering(context, command.tier));
  if (command.action == AdvanceRecovery::Action::finish && tier.queue(TierQueue::rechecks).length > 0) return false;
  TRY(check_limit(command.pieces.size(), kPiecesMax, "pieces in one command"));
  for (const FoundPiece& piece : command.pieces) {
    TRY(check_tier_slices({piece.slice}, piece.slice.length));
    store(context.state, kTierFamily, keys::found_piece(tier, piece), piece);
  }
  // `repoint_versions` counts, so that the number survives a change of leader.
  const std::uint64_t repointed = tier.recovery.versions_repointed;
  tier.recovery = command.report;
  tier.recovery.versions_repointed = repointed;
  bool done = true;
  if (command.action != AdvanceRecovery::Action::report) {
    TRY_LET(done, erase_found_pieces(context.state, tier.name));
    if (done) tier.recovering_epoch = 0;
  }
  if (command.action == AdvanceRecovery::Action::finish && done) {
    tier.recovered_epoch = tier.epoch;
    tier.swept_ms = 0;
  }
  store_tier(context.state, tier);
  TRY_LET(const auto tiers, load_tiers(context.state));
  if (std::ranges::none_of(tiers, &TierState::recovering)) context.state.erase(kTierFamily, keys::kRecoveryFlag);
  return done;
}

/// Gives found objects a row. Returns false, and changes nothing, if one of them belongs to another tier.
Result<bool> adopt(Context& context, const std::string& tier, const std::vector<TierSlice>& slices) {
  for (const TierSlice& slice : slices) {
    TRY_LET(const auto row, load_tier_object(context.state, slice.object));
    if (row && (row->tier != tier || row->payload_bytes != slice.object_bytes)) return false;
  }
  for (const TierSlice& slice : slices) {
    TRY_LET(auto row, load_tier_object(context.state, slice.object));
    if (!row) row = TierObjectRow{.tier = tier, .payload_bytes = slice.object_bytes};
    row->uploading = false;
    row->adopted = true;
    TRY(store_tier_object(context, slice.object, std::move(row)));
  }
  return true;
}

Result<bool> repoint(Context& context, const std::string& tier, const Repointing& wanted) {
  TRY_LET(const auto before, load_referred(context.state, wanted.version));
  if (!before) return false;
  Object after = before->object;
  Change change{.kind = Change::Kind::transitioned, .key = before->key, .cause = {Cause::Kind::maintenance}};
  if (wanted.keep == Repointing::Keep::found) {
    TRY(check_tier_slices(wanted.found, after.stored_bytes()));
    TRY_LET(const bool adopted, adopt(context, tier, wanted.found));
    if (!adopted) return false;
    after.tiered = Tiered{.tier = tier, .slices = wanted.found, .restoring = after.tiered && after.tiered->restoring};
    after.slices.clear();
  } else if (!after.tiered || after.is_remote()) {
    return false;
  } else if (wanted.keep == Repointing::Keep::tiered) {
    after.slices.clear();
    after.tiered->restored_until_ms = 0;
    change.kind = Change::Kind::restore_ended;
  } else {
    after.tiered.reset();
    change.kind = Change::Kind::recalled;
  }
  TRY(rewrite_version(context, wanted.version.bucket, *before, std::move(after), std::move(change)));
  return true;
}

Result<std::uint64_t> repoint_versions(Context& context, const RepointVersions& command) {
  TRY(load_recovering(context, command.tier));
  TRY(check_limit(command.versions.size(), kPageRowsMax, "versions in one command"));
  std::uint64_t repointed = 0;
  for (const Repointing& wanted : command.versions) {
    TRY_LET(const bool changed, repoint(context, command.tier, wanted));
    repointed += changed ? 1 : 0;
  }
  TRY_LET(TierState tier, load_tier(context.state, command.tier));
  tier.recovery.versions_repointed += repointed;
  for (const TierQueuePosition& position : command.rechecked) {
    const std::string key = keys::tier_work(tier.name, TierQueue::rechecks, position);
    TRY_LET(const auto queued, load<TierWork>(context.state, kTierFamily, key));
    if (queued) TRY(dequeue_tier_work(context.state, tier, TierQueue::rechecks, position));
  }
  store_tier(context.state, tier);
  return repointed;
}

}  // namespace

Result<> queue_recheck(Context& context, const VersionRef& ref, const Object& version) {
  if (!version.tiered && std::ranges::all_of(version.slices, &Slice::is_inline)) return {};
  std::string ignored;
  TRY_LET(const bool any_recovering, context.state.get(kTierFamily, keys::kRecoveryFlag, ignored));
  if (!any_recovering) return {};
  TRY_LET(auto tiers, load_tiers(context.state));
  for (TierState& tier : tiers) {
    if (!tier.recovering()) continue;
    const std::string prefix = keys::found_pieces_prefix(tier, content_id(version));
    const auto pieces = context.state.scan(kTierFamily, prefix, end_of_prefix(prefix));
    TRY(pieces->status());
    if (!pieces->valid() && !(version.tiered && version.tiered->tier == tier.name)) continue;
    TierWork work{.version = ref};
    append_big(work.position.id, ref.order.shard_epoch);
    append_big(work.position.id, ref.order.log_index);
    enqueue_tier_work(context.state, tier, TierQueue::rechecks, work);
    store_tier(context.state, tier);
  }
  return {};
}

extern const CommandType kAdvanceRecovery = command_type<advance_recovery>(2, never_grows);
extern const CommandType kRepointVersions = command_type<repoint_versions>(2, never_grows);

}  // namespace firn::metadata
