// The jobs that delete the tier objects that nothing refers to.

#include <cstdlib>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/transfer_window.h"
#include "tier_job.h"

namespace firn::tiers {
namespace {

using metadata::TierQueue;
using ObjectAction = metadata::ChangeTierObjects::Action;

constexpr std::uint32_t kDeletionsPerPass = 256;
/// A sweep is recorded at most this often, so that a short period causes no writes on an idle system.
constexpr UnixMs kSweepRecordPeriodMs = 3'600'000;

UnixMs before_now(const Lane& lane, std::chrono::milliseconds age) { return lane.now_ms() - age.count(); }
UnixMs uploads_due(const Lane& lane) { return before_now(lane, lane.services.upload_timeout()); }
UnixMs deletions_due(const Lane& lane) { return before_now(lane, lane.services.options.delete_after); }

/// After a restore, `firn tier recover` ends the pause of its tier.
bool may_delete(const Lane& lane) {
  // A store that still runs answers the removal of its mark within this time.
  const bool awaits_answer =
      std::abs(lane.now_ms() - lane.ownership.sharing.claimed_ms) < 3 * lane.services.owner_period().count();
  return !lane.in_doubt() && !awaits_answer && !lane.services.options.brake.stops(jobs::PauseReason::restore);
}

/// Also tells any earlier state of this store, should it come back, that the tier has changed.
Task<bool> is_shared(const Lane& lane, Owners::Action action) {
  return lane.services.owners.visit(lane.services, lane.tier.name, action);
}

bool has_deletions(const Lane& lane) {
  return may_delete(lane) && (lane.tier.has_due(TierQueue::uploads, uploads_due(lane)) ||
                              lane.tier.has_due(TierQueue::deletions, deletions_due(lane)));
}

Task<> abandon_expired_uploads(const Lane& lane) {
  CO_TRY_LET(const auto page, co_await lane.list(TierQueue::uploads, uploads_due(lane), metadata::kPageRowsMax));
  std::vector<Uuid> objects;
  for (const metadata::TierWork& work : page.rows) objects.push_back(work.object);
  if (!objects.empty()) CO_TRY(co_await lane.change(ObjectAction::abandon_upload, std::move(objects)));
  co_return Unit{};
}

Task<> remove_object(Lane& lane, const metadata::TierWork& work, std::vector<Uuid>& removed) {
  if (lane.stopping()) co_return error(Errc::cancelled, "stopping");
  // The next pass continues here also after a failure, so that an object that cannot be deleted blocks no others.
  lane.cursor = work.position;
  CO_TRY(co_await lane.services.remotes.remove(lane.tier.name, work.object));
  removed.push_back(work.object);
  co_return Unit{};
}

Task<> delete_due(Lane& lane) {
  CO_TRY(co_await abandon_expired_uploads(lane));
  const UnixMs due_ms = deletions_due(lane);
  CO_TRY_LET(auto page, co_await lane.list(TierQueue::deletions, due_ms, kDeletionsPerPass, lane.cursor));
  const std::uint64_t reads_since = lane.services.options.reads_since(lane.group);
  std::erase_if(page.rows, [&](const metadata::TierWork& work) { return work.freed_sequence >= reads_since; });
  if (page.rows.empty() && lane.cursor) {
    lane.cursor.reset();
    co_return co_await delete_due(lane);
  }
  if (page.rows.empty()) co_return Unit{};
  CO_TRY_LET(const bool shared, co_await is_shared(lane, Owners::Action::remove));
  if (shared) co_return Unit{};
  for (const metadata::TierWork& work : page.rows) {
    // A metadata backup or a reader may still need an object that was freed later.
    CO_TRY(FIRN_INVARIANT(work.position.time_ms <= due_ms && work.freed_sequence < reads_since));
    // Only an object's own group knows its references.
    CO_TRY(FIRN_INVARIANT(metadata::group_of_tier_object(work.object) == lane.group));
  }
  std::vector<Uuid> removed;
  const std::function<Task<>(std::size_t)> remove = [&](std::size_t i) {
    return remove_object(lane, page.rows[i], removed);
  };
  Budget window(kTransferWindowBytes);
  const auto result = co_await run_in_window(window, page.rows.size(), transfer_cost(0), remove);
  if (!removed.empty()) {
    CO_TRY_LET(lane.done, co_await lane.change(ObjectAction::forget, std::move(removed)));
    tier_counter("firn_tier_deleted_objects_total", "Objects deleted from the tier.", lane.tier.name).add(lane.done);
  }
  co_return result;
}

bool is_sweep_due(const Lane& lane) {
  if (!may_delete(lane)) return false;
  // A time in the future stems from a wrong clock.
  const auto is_recent = [&lane](UnixMs time_ms) {
    return time_ms > before_now(lane, lane.services.options.sweep_period) &&
           time_ms < lane.now_ms() + kSweepRecordPeriodMs;
  };
  return !is_recent(lane.tier.swept_ms) && !is_recent(lane.finished_ms);
}

/// An object has a row before its PUT begins. So a listed object without one is an orphan for good.
Task<> queue_orphans(Lane& lane, std::vector<Uuid> listed) {
  metadata::FilterTierObjects filter{.scope = lane.scope(), .objects = std::move(listed)};
  CO_TRY_LET(auto orphans, co_await lane.services.metadata.read(std::move(filter)));
  if (orphans.empty()) co_return Unit{};
  CO_TRY_LET(const bool shared, co_await is_shared(lane, Owners::Action::sweep));
  if (shared) co_return error(Errc::cancelled, "another store uses the tier");
  CO_TRY_LET(const std::uint64_t queued, co_await lane.change(ObjectAction::queue_orphan, std::move(orphans)));
  log::info("tier {}: {} orphaned objects are queued for deletion", lane.tier.name, queued);
  tier_counter("firn_tier_orphans_total", "Objects without a row that a sweep found.", lane.tier.name).add(queued);
  lane.done += queued;
  co_return Unit{};
}

Task<> sweep(Lane& lane) {
  std::optional<std::string> next;
  do {
    if (lane.stopping()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(TierListing listing, co_await lane.services.remotes.list(lane.tier.name, lane.group, next));
    CO_TRY(co_await queue_orphans(lane, std::move(listing.objects)));
    next = std::move(listing.next);
  } while (next);
  lane.finished_ms = lane.now_ms();
  if (std::abs(lane.finished_ms - lane.tier.swept_ms) < kSweepRecordPeriodMs) co_return Unit{};
  const metadata::ChangeTier note{lane.scope(), lane.tier.name, metadata::ChangeTier::Action::note_sweep};
  co_return co_await lane.services.metadata.execute(note);
}

}  // namespace

// Only the cluster's leader knows the readers of all nodes.
TierJob deletion_job() {
  return {"tier-delete", jobs::Scope::cluster_leader, "objects deleted", has_deletions, delete_due};
}

TierJob sweep_job() { return {"tier-sweep", jobs::Scope::group_leader, "orphans found", is_sweep_due, sweep}; }

}  // namespace firn::tiers
