#include "orphan_sweeper.h"

#include <algorithm>
#include <charconv>
#include <iterator>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/maintenance/kept_packs.h"
#include "firn/maintenance/needed.h"
#include "firn/metadata/packs.h"
#include "maintenance_job.h"

namespace firn::objects {

namespace {

using metadata::GroupId;

/// Where the lease below which a drive was swept is kept, in the metadata tier's configuration.
std::string swept_name(DriveIndex drive, GroupId group) {
  const std::string name = std::string(metadata::kSweptEntries) + std::to_string(drive.value);
  return group.value == 0 ? name : name + "/" + std::to_string(group.value);
}

/// The first record key of a lease.
volume::RecordKey before_lease(LeaseId lease) {
  if (lease.value == 0) return {};
  return {.extent = {.lease = LeaseId{lease.value - 1}, .counter = ~std::uint64_t{0}}, .stripe = ~0U, .shard = 0xFF};
}

/// 0 if nothing is recorded: the drive was never swept, or needs a full sweep.
Task<LeaseId> swept_below(metadata::Client& metadata, const std::string& name) {
  auto recorded = co_await metadata.find_config(name);
  if (recorded.code() == Errc::not_found) co_return LeaseId{0};
  CO_TRY_LET(const std::string text, std::move(recorded));
  LeaseId lease;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), lease.value);
  if (parsed.ec != std::errc{}) co_return error(Errc::corrupt, name + " is not a number");
  co_return lease;
}

}  // namespace

Task<> sweep_again_from(metadata::Client& metadata, DriveIndex drive, LeaseId from) {
  for (GroupId group = metadata::group_of(from); group.value < metadata.groups(); ++group.value) {
    const std::string name = swept_name(drive, group);
    CO_TRY_LET(const LeaseId swept, co_await swept_below(metadata, name));
    if (swept <= from) continue;
    const bool whole = from < metadata::first_lease(group);
    const std::string value = whole ? std::string() : std::to_string(from.value);  // Empty: no entry.
    CO_TRY(co_await metadata.put_config(name, value));
  }
  co_return Unit{};
}

OrphanSweeper::OrphanSweeper(MaintenanceContext context, std::size_t records_per_list)
    : context_(std::move(context)), records_per_list_(records_per_list) {}

jobs::Job OrphanSweeper::job() {
  return maintenance_job(kJobName, jobs::Scope::cluster_leader, kIdlePauseMax,
                         [this](jobs::Run& run) { return step(run); });
}

void OrphanSweeper::look_again(DriveIndex drive) {
  for (GroupId group; group.value < context_.metadata.groups(); ++group.value) {
    Progress& progress = progress_[{drive, group}];
    progress = {.again = progress.again + 1};
  }
}

Task<> OrphanSweeper::sweep_again(DriveIndex drive) {
  look_again(drive);  // First, so that a running scan does not record its progress afterwards.
  for (GroupId group; group.value < context_.metadata.groups(); ++group.value) {
    // Write unconditionally: a scan that just ended may still be recording its progress.
    CO_TRY(co_await context_.metadata.put_config(swept_name(drive, group), {}));
  }
  co_return Unit{};
}

Task<jobs::Outcome> OrphanSweeper::step(jobs::Run& run) {
  run_ = &run;
  removed_ = 0;
  if (run.first()) progress_.clear();
  if (context_.renew_leases) {
    const auto renewed = co_await context_.renew_leases();
    if (!renewed)
      log::warn("cannot renew the write leases: {} {}", to_string(renewed.error().code), renewed.error().detail);
  }
  const auto map = context_.volumes.map();
  Result<> result;
  if (map) result = co_await revisit_packs(*map);
  for (GroupId group; map && group.value < context_.metadata.groups(); ++group.value) {
    auto swept = co_await sweep_group(*map, group);
    if (result) result = std::move(swept);
  }
  CO_TRY(std::move(result));
  if (removed_ == 0) co_return jobs::Outcome{jobs::Outcome::Kind::idle, "no orphans found"};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, "removed " + std::to_string(removed_) + " orphans from drives"};
}

Task<> OrphanSweeper::revisit_packs(const volume::ClusterMap& map) {
  CO_TRY_LET(const bool skipped, co_await packs_were_skipped(context_.metadata));
  if (!skipped) co_return Unit{};
  CO_TRY_LET(const bool kept, co_await packs_are_kept(context_.metadata));
  if (kept) co_return Unit{};
  for (const auto& [drive, entry] : map.drives) CO_TRY(co_await sweep_again(drive));
  co_return co_await note_skipped_packs(context_.metadata, false);
}

Task<> OrphanSweeper::sweep_group(const volume::ClusterMap& map, GroupId group) {
  const LeaseId end = context_.first_open_lease(group);
  const LeaseId ahead = context_.first_open_lease_heard ? context_.first_open_lease_heard(group) : end;
  jobs::Progress walks{.done = group.value * map.drives.size(),
                       .total = context_.metadata.groups() * map.drives.size()};
  run_->set_progress(walks);
  Result<> result;
  for (const auto& [drive, entry] : map.drives) {
    if (run_->stopping()) break;
    auto swept = co_await sweep({drive, group}, end);
    if (swept && ahead > end) swept = co_await sweep_ahead({drive, group}, ahead);
    if (!swept && swept.error().code != Errc::cancelled) {
      log::warn("orphan sweep of {}: {} {}", spelled(drive), to_string(swept.error().code), swept.error().detail);
      if (result) result = error(swept.error().code, spelled(drive) + " could not be swept");
    }
    ++walks.done;
    run_->set_progress(walks);
  }
  co_return result;
}

std::shared_ptr<volume::DriveService> OrphanSweeper::find_in(DriveIndex drive) const {
  return context_.volumes.map()->is_in(drive) ? context_.drive(drive) : nullptr;
}

Task<> OrphanSweeper::sweep(Walk walk, LeaseId end) {
  const auto [drive, group] = walk;
  const auto service = find_in(drive);
  if (!service) co_return Unit{};  // When it returns.
  const Progress before = progress_[walk];
  if (before.swept_below >= end) co_return Unit{};
  const std::string name = swept_name(drive, group);
  CO_TRY_LET(const LeaseId swept, co_await swept_below(context_.metadata, name));
  const LeaseId from = std::max(swept, metadata::first_lease(group));
  CO_TRY(co_await sweep_leases(*service, from, end));
  if (progress_[walk].again != before.again) co_return Unit{};  // All of it is walked next.
  if (from < end) CO_TRY(co_await context_.metadata.put_config(name, std::to_string(end.value)));
  if (progress_[walk].again == before.again) progress_[walk].swept_below = end;
  co_return Unit{};
}

Task<> OrphanSweeper::sweep_ahead(Walk walk, LeaseId end) {
  const auto [drive, group] = walk;
  const auto service = find_in(drive);
  if (!service) co_return Unit{};
  const Progress before = progress_[walk];
  const auto now = context_.clock.steady_now();
  const bool anew = !before.ahead_since || now - *before.ahead_since >= kAheadPause;
  if (!anew && before.ahead_below >= end) co_return Unit{};
  CO_TRY_LET(const LeaseId swept, co_await swept_below(context_.metadata, swept_name(drive, group)));
  const LeaseId from = std::max({swept, metadata::first_lease(group), anew ? LeaseId{0} : before.ahead_below});
  CO_TRY(co_await sweep_leases(*service, from, end));
  Progress& progress = progress_[walk];
  if (progress.again != before.again) co_return Unit{};  // All of it is walked next.
  progress.ahead_below = end;
  if (anew) progress.ahead_since = now;
  co_return Unit{};
}

Task<> OrphanSweeper::sweep_leases(volume::DriveService& service, LeaseId from, LeaseId end) {
  auto after = before_lease(from);
  for (bool done = from >= end; !done;) {
    if (run_->stopping()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(done, co_await sweep_page(service, after, end));
  }
  co_return Unit{};
}

Task<bool> OrphanSweeper::sweep_page(volume::DriveService& service, volume::RecordKey& after, LeaseId end) {
  CO_TRY_LET(const auto records, co_await service.list(after, records_per_list_));
  std::vector<Found> extents;
  bool beyond = false;
  for (const auto& record : records) {
    after = record.key;
    if ((beyond = record.key.extent.lease >= end)) break;
    if (!extents.empty() && extents.back().extent == record.key.extent) continue;
    extents.push_back({record.key.extent, metadata::has_pack_length(record.extent_bytes)});
  }
  if (!extents.empty()) CO_TRY(co_await remove_orphans(service, std::move(extents), end));
  co_return beyond || records.size() < records_per_list_;
}

/// Removes only from this drive. The others have their own sweeps, and the extent's drives may no longer be known.
Task<> OrphanSweeper::remove_orphans(volume::DriveService& service, std::vector<Found> found, LeaseId end) {
  std::vector<ExtentId> extents;
  std::ranges::transform(found, std::back_inserter(extents), &Found::extent);
  CO_TRY_LET(const auto needed, co_await context_.metadata.needed(extents));
  std::vector<ExtentId> orphans, packs;
  for (std::size_t i = 0; i < extents.size(); ++i) {
    if (!needed[i]) (found[i].may_be_pack ? packs : orphans).push_back(extents[i]);
  }
  if (!packs.empty()) {
    CO_TRY_LET(const bool kept, co_await packs_are_kept(context_.metadata));
    if (kept) CO_TRY(co_await note_skipped_packs(context_.metadata, true));
    if (!kept) orphans.insert(orphans.end(), packs.begin(), packs.end());
  }
  if (orphans.empty()) co_return Unit{};
  for (const ExtentId& orphan : orphans)
    CO_TRY(FIRN_INVARIANT(orphan.lease < end && !is_reported_needed(orphan, extents, needed)));
  log::info("orphan sweep of {}: {} orphaned extents", spelled(service.index()), orphans.size());
  const std::size_t count = orphans.size();
  CO_TRY(co_await service.remove(std::move(orphans)));
  removed_ += count;
  co_return co_await service.sync_index();
}

}  // namespace firn::objects
