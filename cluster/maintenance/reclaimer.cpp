#include "reclaimer.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "maintenance_job.h"

namespace firn::objects {

Reclaimer::Reclaimer(MaintenanceContext context, Options options, SweepAgain sweep_again)
    : context_(std::move(context)), options_(options), sweep_again_(std::move(sweep_again)) {}

jobs::Job Reclaimer::job() {
  return maintenance_job(kJobName, jobs::Scope::cluster_leader, std::clamp(options_.grace, kBusyPause, kIdlePauseMax),
                         [this](jobs::Run& run) { return step(run); });
}

Task<jobs::Outcome> Reclaimer::step(jobs::Run& run) {
  run_ = &run;
  reclaimed_ = 0;
  if (run.first()) {
    absences_.clear();
    queues_.clear();
  }
  Result<> result;
  for (metadata::GroupId group; group.value < context_.metadata.groups(); ++group.value) {
    Walk walk{.group = group};
    auto reclaimed = co_await reclaim(context_.metadata.group(group), queues_[group], walk);
    if (result) result = std::move(reclaimed);  // A group that fails does not hold up the others.
  }
  CO_TRY(std::move(result));
  if (reclaimed_ == 0) co_return jobs::Outcome{jobs::Outcome::Kind::idle, "nothing to reclaim now"};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, "reclaimed " + std::to_string(reclaimed_) + " extents"};
}

Task<> Reclaimer::reclaim(metadata::Client& metadata, Queue& queue, Walk& walk) {
  if (queue.seen_at && context_.clock.steady_now() - *queue.seen_at >= options_.grace) {
    queue.aged = queue.seen;
    queue.seen_at.reset();
  }
  if (queue.held_through != 0) {
    CO_TRY_LET(const BackupHolds holds, co_await read_active_holds(context_.metadata, context_.clock.now_unix_ms()));
    if (holds != queue.holds || lacks_space()) queue.held_through = 0;
    walk.after = queue.held_through;
  }
  for (bool more = true; more && !run_->stopping();) {
    CO_TRY_LET(more, co_await reclaim_batch(metadata, queue, walk));
  }
  if (!walk.looks_young || queue.seen_at || run_->stopping()) co_return Unit{};
  CO_TRY_LET(const auto freed, co_await metadata.list_freed(walk.after, kListMax));
  if (freed.empty()) co_return Unit{};
  queue.seen = freed.back().sequence;
  queue.seen_at = context_.clock.steady_now();
  co_return Unit{};
}

// Read after the listing: a hold that is not stored yet covers only extents that are freed later.
Task<BackupHolds> Reclaimer::read_holds(const std::vector<metadata::FreedExtent>& freed) {
  if (freed.empty()) co_return BackupHolds();
  CO_TRY_LET(BackupHolds holds, co_await read_active_holds(context_.metadata, context_.clock.now_unix_ms()));
  if (!lacks_space() || std::ranges::none_of(freed, std::bind_front(is_held, std::cref(holds)))) co_return holds;
  CO_TRY(co_await yield_holds(context_.metadata, holds));
  log::warn("a drive is nearly full: freeing the deleted data that the newest metadata backup refers to");
  co_return BackupHolds();
}

Task<bool> Reclaimer::reclaim_batch(metadata::Client& metadata, Queue& queue, Walk& walk) {
  CO_TRY_LET(const auto freed, co_await metadata.list_freed(walk.after, kBatch));
  CO_TRY_LET(const BackupHolds holds, co_await read_holds(freed));
  const auto map = context_.volumes.map();
  block_those_without_a_drive(*map, walk);
  const Horizon horizon{.freed_ms = context_.clock.now_unix_ms() - options_.grace.count(),
                        .aged = queue.aged,
                        .reads_since = context_.reads_since ? context_.reads_since(walk.group) : metadata::kNeverFreed,
                        .holds = holds};
  Due due = find_due(freed, horizon, walk);
  const std::uint64_t last = due.last;
  if (last == 0) co_return false;
  for (const auto& entry : freed) {
    if (entry.sequence > last) break;
    CO_TRY(FIRN_INVARIANT(entry.freed_ms <= horizon.freed_ms || entry.sequence <= horizon.aged));
    CO_TRY(FIRN_INVARIANT(entry.sequence < horizon.reads_since));
    const auto set = due.sequences.find(entry.set);
    if (set == due.sequences.end() || !std::ranges::binary_search(set->second, entry.sequence)) continue;
    CO_TRY(FIRN_INVARIANT(!is_held(holds, entry)));
  }
  CO_TRY_LET(auto removed, co_await remove(std::move(due), walk));
  for (const auto& entry : freed) {
    // A drive of a blocked set still has the extent.
    if (walk.blocked.contains(entry.set)) CO_TRY(FIRN_INVARIANT(std::ranges::count(removed, entry.sequence) == 0));
  }
  if (!removed.empty()) {
    CO_TRY(co_await note_absences());
    const std::size_t count = removed.size();
    const auto dropped = co_await metadata.drop_freed(std::move(removed), map->version);
    // A drive may have been marked in and swept while these were still queued. Repeat, so that it gets the removals.
    if (dropped.code() == Errc::conditional_request_conflict) co_return context_.volumes.map()->version != map->version;
    CO_TRY(dropped);
    reclaimed_ += count;
    run_->set_progress({.done = reclaimed_});
  }
  if (walk.after == 0) queue.holds = holds;
  const bool extends_held = !holds.empty() && holds == queue.holds && walk.after == queue.held_through;
  if (extends_held && walk.blocked.empty()) queue.held_through = last;
  walk.after = last;
  co_return true;
}

void Reclaimer::block_those_without_a_drive(const volume::ClusterMap& map, Walk& walk) {
  std::set<DriveIndex> lately;
  for (const auto& [drive, entry] : map.drives) {
    if (map.is_in(drive)) {
      absences_.erase(drive);
      continue;
    }
    const auto absence = absences_.try_emplace(drive, Absence{.since = context_.clock.steady_now()}).first;
    if (!is_long(absence->second)) lately.insert(drive);
  }
  if (lately.empty()) return;
  for (const auto& [id, set] : map.sets) {
    const auto is_away = [&](DriveIndex drive) { return lately.contains(drive); };
    const bool blocked = std::ranges::any_of(set.members, is_away) ||
                         std::ranges::any_of(set.moves, [&](const auto& move) { return is_away(move.from); });
    if (blocked) walk.blocked.insert(id);
  }
}

bool Reclaimer::is_long(const Absence& absence) const {
  return context_.clock.steady_now() - absence.since >= options_.absence_patience;
}

/// Schedules a sweep of drives that have been out for long, since they may miss the next removals.
Task<> Reclaimer::note_absences() {
  const auto absences = absences_;  // A copy: drives may return meanwhile.
  for (const auto& [drive, absence] : absences) {
    if (absence.noted || !is_long(absence)) continue;
    CO_TRY(co_await sweep_again_(drive));
    const auto found = absences_.find(drive);
    if (found != absences_.end() && found->second.since == absence.since) found->second.noted = true;
  }
  co_return Unit{};
}

Reclaimer::Due Reclaimer::find_due(const std::vector<metadata::FreedExtent>& freed, const Horizon& horizon,
                                   Walk& walk) const {
  Due due;
  walk.looks_young = false;
  for (const auto& entry : freed) {
    if (entry.freed_ms > horizon.freed_ms && entry.sequence > horizon.aged) {
      walk.looks_young = entry.freed_ms > horizon.freed_ms + options_.grace.count();
      break;  // The queue is in the order of freeing.
    }
    if (entry.sequence >= horizon.reads_since) break;
    due.last = entry.sequence;
    if (walk.blocked.contains(entry.set) || is_held(horizon.holds, entry)) continue;
    due.extents[entry.set].push_back(entry.extent);
    due.sequences[entry.set].push_back(entry.sequence);
  }
  return due;
}

Task<std::vector<std::uint64_t>> Reclaimer::remove(Due due, Walk& walk) {
  const auto untold = co_await context_.volumes.remove(std::move(due.extents));
  if (!untold.sets.empty() && !std::exchange(walk.warned, true)) {  // Warn once per pass.
    log::warn("garbage collection: extents could not be removed:{}", untold.why);
  }
  walk.blocked.insert(untold.sets.begin(), untold.sets.end());
  std::vector<std::uint64_t> removed;
  for (const auto& [set, sequences] : due.sequences) {
    if (!untold.sets.contains(set)) removed.insert(removed.end(), sequences.begin(), sequences.end());
  }
  co_return removed;
}

}  // namespace firn::objects
