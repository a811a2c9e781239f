#include "firn/tiers/mover.h"

#include <utility>

#include "firn/base/log.h"
#include "firn/jobs/runner.h"
#include "firn/tiers/tier_settings.h"
#include "services.h"
#include "tier_job.h"
#include "transition.h"
#include "usage.h"
#include "version_bytes.h"

namespace firn::tiers {
namespace {

using Action = metadata::ChangeTier::Action;

/// Stops at the first group that fails.
Task<> change_in_all_groups(metadata::Client& client, std::string tier, Action action) {
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    const metadata::ChangeTier change{metadata::group_scope(group), tier, action};
    CO_TRY(co_await client.execute(change));
  }
  co_return Unit{};
}

}  // namespace

struct Mover::State {
  State(Runtime& runtime, objects::Store& store, RemoteTiers& remotes, MoverOptions options)
      : services{runtime, store, store.metadata(), remotes, std::move(options), owners, upload_windows} {}

  Owners owners;
  UploadWindows upload_windows;
  Services services;
};

Mover::Mover(Runtime& runtime, objects::Store& store, RemoteTiers& remotes, MoverOptions options) {
  if (!options.reads_since)
    options.reads_since = [&store](metadata::GroupId group) { return store.reads_since(group); };
  state_ = std::make_unique<State>(runtime, store, remotes, std::move(options));
}

Mover::~Mover() = default;

void Mover::start(jobs::Runner& runner) {
  for (const TierJob& job : {owner_job(), deletion_job(), sweep_job(), restore_job(), repack_job(), recovery_job()}) {
    runner.add(make_job(state_->services, job));
  }
  runner.add(usage_job(state_->services));
}

Task<std::vector<std::optional<Errc>>> Mover::transition(TransitionRequest request) {
  return move_to_tier(state_->services, std::move(request), MoveReason::transition);
}

Task<> Mover::recall(BucketId bucket, metadata::ExpectedVersion version) {
  const Services& services = state_->services;
  const metadata::VersionRef ref{bucket, version.key, version.version, version.order};
  CO_TRY_LET(const auto found, co_await find_referred(services, ref));
  if (!found.object.tiered || found.object.changed != version.changed) co_return Errc::precondition_failed;
  metadata::RecallVersion command{.bucket = bucket, .expected = std::move(version)};
  objects::StagedBody staged;
  if (found.object.is_remote()) {
    const std::function<bool()> stopping = [&services] { return services.store.copies_cancelled(); };
    CO_TRY_LET(staged, co_await stage_copy(services, bucket, found, stopping));
    command.body = std::move(staged.ref);
  }
  CO_TRY(co_await services.metadata.execute(std::move(command)));
  if (staged.committed) staged.committed();
  tier_counter("firn_tier_recalled_bytes_total", "Bytes moved back to the drives for good.", found.object.tiered->tier)
      .add(found.object.stored_bytes());
  co_return Unit{};
}

Task<TierUsage> Mover::usage(const std::string& tier) {
  CO_TRY_LET(auto tiers, co_await summarize_tiers(state_->services.metadata));
  co_return tiers[tier].usage;
}

Task<> Mover::admit(const std::string& tier) {
  metadata::Client& client = state_->services.metadata;
  CO_TRY_LET(const auto tiers, co_await summarize_tiers(client));
  if (!tiers.contains(tier)) CO_TRY(co_await begin_ownership(client, tier));
  co_return co_await change_in_all_groups(client, tier, Action::admit);
}

Task<> Mover::retire(const std::string& tier) {
  metadata::Client& client = state_->services.metadata;
  const auto retired = co_await change_in_all_groups(client, tier, Action::retire);
  if (retired) co_return Unit{};
  const auto reopened = co_await change_in_all_groups(client, tier, Action::reopen);
  if (!reopened) log::warn("tier {0} may reject transitions until `firn tier remove {0}` is run again", tier);
  co_return retired;
}

Task<> Mover::begin_recovery(const std::string& tier) {
  CO_TRY(co_await state_->services.remotes.find(tier));
  metadata::Client& client = state_->services.metadata;
  CO_TRY_LET(auto tiers, co_await summarize_tiers(client));
  const ClaimRequest claim{.running = true, .scans = !tiers[tier].is_restored};
  CO_TRY(co_await change_in_all_groups(client, tier, Action::begin_recovery));
  co_return co_await store_claim(client, tier, claim);
}

Task<RecoveryStatus> Mover::recovery_status(const std::string& tier) {
  CO_TRY(co_await state_->services.remotes.find(tier));
  CO_TRY_LET(auto tiers, co_await summarize_tiers(state_->services.metadata));
  co_return tiers[tier].recovery;
}

}  // namespace firn::tiers
