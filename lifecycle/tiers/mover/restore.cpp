// The job that makes the local copies of RestoreObject, and drops them at their end.

#include "firn/base/log.h"
#include "firn/base/transfer_window.h"
#include "tier_job.h"
#include "version_bytes.h"

namespace firn::tiers {
namespace {

using metadata::TierQueue;

constexpr std::uint32_t kRestoresPerPass = 64;
/// Records can have megabytes, and each is rewritten.
constexpr std::uint32_t kEndsPerCommand = 200;

bool has_ended_copies(const Lane& lane) {
  return !lane.in_doubt() && lane.tier.has_due(TierQueue::restored, lane.now_ms());
}

bool has_restore_work(const Lane& lane) { return has_ended_copies(lane) || lane.tier.has_due(TierQueue::restores, 0); }

Task<> end_copies(Lane& lane) {
  for (bool more = has_ended_copies(lane); more && !lane.stopping();) {
    CO_TRY_LET(const auto page, co_await lane.list(TierQueue::restored, lane.now_ms(), kEndsPerCommand));
    if (page.rows.empty()) break;
    metadata::EndRestores command{.scope = lane.scope()};
    for (const metadata::TierWork& work : page.rows) command.versions.push_back(work.version);
    CO_TRY_LET(const std::uint64_t ended, co_await lane.services.metadata.execute(std::move(command)));
    lane.done += ended;
    more = page.truncated && ended > 0;
  }
  co_return Unit{};
}

/// Ends the restore without a copy, unless the version has moved meanwhile.
Task<> fail_restore(Lane& lane, const metadata::VersionRef& ref, const metadata::Object& read, const Error& why) {
  CO_TRY_LET(const auto found, co_await find_referred(lane.services, ref));
  if (found.object.changed != read.changed) co_return Errc::precondition_failed;
  log::error("cannot restore {} from tier {}: {}", ref.key, lane.tier.name, why.detail);
  tier_counter("firn_tier_failed_restores_total", "Restores that found a missing or damaged object.", lane.tier.name)
      .add();
  const metadata::FinishRestore finish{.scope = lane.scope(), .version = ref};
  co_return co_await lane.services.metadata.execute(finish);
}

Task<> copy_back(Lane& lane, const metadata::VersionRef& ref) {
  CO_TRY_LET(const auto found, co_await find_referred(lane.services, ref));
  if (!found.object.is_remote()) co_return Errc::precondition_failed;
  const std::function<bool()> stopping = [&lane] { return lane.stopping(); };
  auto staged = co_await stage_copy(lane.services, ref.bucket, found, stopping);
  // A recovery may still find the bytes in another object.
  if (staged.code() == Errc::corrupt && !lane.tier.needs_recovery()) {
    co_return co_await fail_restore(lane, ref, found.object, staged.error());
  }
  if (!staged) co_return staged.error();
  metadata::FinishRestore finish{lane.scope(), ref, std::move(staged->ref), lane.services.options.day.count()};
  CO_TRY(co_await lane.services.metadata.execute(std::move(finish)));
  if (staged->committed) staged->committed();
  tier_counter("firn_tier_restored_bytes_total", "Bytes copied back by RestoreObject.", lane.tier.name)
      .add(found.object.stored_bytes());
  co_return Unit{};
}

Task<> restore(Lane& lane, const metadata::TierWork& work) {
  if (lane.stopping()) co_return error(Errc::cancelled, "stopping");
  // The next pass continues here also after a failure, so that one version blocks no others.
  lane.cursor = work.position;
  const auto restored = co_await copy_back(lane, work.version);
  if (restored.code() == Errc::precondition_failed) co_return Unit{};
  if (restored) ++lane.done;
  co_return restored;
}

Task<> restore_page(Lane& lane) {
  CO_TRY_LET(const auto page, co_await lane.list(TierQueue::restores, 0, kRestoresPerPass, lane.cursor));
  if (page.rows.empty() && lane.cursor) {
    lane.cursor.reset();
    co_return co_await restore_page(lane);
  }
  const std::function<Task<>(std::size_t)> each = [&](std::size_t i) { return restore(lane, page.rows[i]); };
  Budget window(kTransferWindowBytes);
  co_return co_await run_in_window(window, page.rows.size(), kStreamCostBytes, each);
}

Task<> restore_pass(Lane& lane) {
  CO_TRY(co_await end_copies(lane));
  co_return co_await restore_page(lane);
}

}  // namespace

TierJob restore_job() {
  return {"tier-restore", jobs::Scope::group_leader, "copies made or ended", has_restore_work, restore_pass};
}

}  // namespace firn::tiers
