#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/thrown_log.h"
#include "firn/metadata/sites.h"
#include "firn/metadata/tiers.h"
#include "firn/tiers/mover.h"
#include "services.h"

namespace firn::lifecycle {
namespace {

using metadata::BucketQueue;

/// Per metadata group. A slow tier can hold only `kBatchesPerTierMax` of them.
constexpr std::size_t kBatchesMax = 8;
constexpr unsigned kBatchesPerTierMax = 2;
/// A batch takes no further version beyond this size, so that buckets take turns on a tier.
constexpr std::uint64_t kBatchBytes = std::uint64_t{1} << 30;

/// Runs one batch at a time for each bucket, and the batches of different buckets concurrently.
///
/// Threads: io thread 0.
class Transitions {
 public:
  explicit Transitions(Services& services) : services_(&services), backoff_(services) {}

  /// Returns when no batch is running and none can start.
  Task<jobs::Outcome> step(jobs::Run& run) {
    // Shared with the batches' completion handlers.
    const auto finished = std::make_shared<boost::asio::steady_timer>(run.context().runtime.io(0));
    Result<> listed;
    bool worked = false;
    while (true) {
      const std::uint64_t finished_before = batches_finished_;
      if (!run.stopping()) listed = co_await start_batches(run, finished);
      if (batches_finished_ != finished_before) continue;
      if (running_.empty()) break;
      worked = true;
      boost::system::error_code ignored;
      finished->expires_after(std::chrono::milliseconds(services_->pace.poll_ms));
      co_await finished->async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
    }
    CO_TRY(std::move(listed));
    co_return backoff_.outcome(worked, run.context().clock);
  }

 private:
  bool is_busy(std::string_view tier) const {
    const auto found = services_->transfers.find(tier);
    return found != services_->transfers.end() && found->second >= kBatchesPerTierMax;
  }

  Task<> start_batches(jobs::Run& run, std::shared_ptr<boost::asio::steady_timer> finished) {
    CO_TRY_LET(std::vector<BucketQueue> queues, co_await list_due_queues(*services_, run, true));
    std::ranges::rotate(queues, std::ranges::upper_bound(queues, last_served_));
    std::erase_if(awaited_tiers_, [this](const auto& each) { return !is_busy(each.second); });
    const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;  // It has the job's span.
    for (const BucketQueue queue : queues) {
      if (running_.size() >= kBatchesMax) break;
      if (awaited_tiers_.contains(queue) || backoff_.is_waiting(queue, run.context().clock)) continue;
      if (!running_.insert(queue).second) continue;
      boost::asio::co_spawn(executor, run_batch(run, queue), [this, queue, finished](const std::exception_ptr& thrown) {
        logs_thrown("a lifecycle transition")(thrown);
        running_.erase(queue);
        ++batches_finished_;
        finished->cancel();
      });
    }
    co_return Unit{};
  }

  boost::asio::awaitable<void> run_batch(jobs::Run& run, BucketQueue queue) {
    const Result<> done = co_await move_batch(run, queue);
    if (done) {
      backoff_.succeeded(queue);
    } else {
      co_await backoff_.failed(queue, done.error(), run.context().clock);
    }
  }

  /// The first tier of the batch that can take it; empty if there is none.
  std::string choose_tier(Batch& batch) const {
    for (const KeyPlan& plan : batch.plans()) {
      for (const Step& step : plan.steps()) {
        if (!is_busy(step.action.tier)) return std::string(step.action.tier);
      }
    }
    return {};
  }

  using Chosen = std::vector<std::pair<KeyPlan*, const Step*>>;

  /// Chooses the steps to `tier` that fit into one batch. Keys that only have other steps stay due.
  static Chosen choose_steps(Batch& batch, std::string_view tier, UnixMs now_ms) {
    std::uint64_t bytes = 0;
    const auto fits = [&](const Step& step) { return step.action.tier == tier && bytes < kBatchBytes; };
    std::vector<KeyPlan> plans = std::exchange(batch.plans(), {});
    batch.plans().reserve(plans.size());
    Chosen chosen;
    for (KeyPlan& each : plans) {
      if (!each.steps().empty() && std::ranges::none_of(each.steps(), fits)) continue;
      KeyPlan& plan = batch.plans().emplace_back(std::move(each));
      for (const Step& step : plan.steps()) {
        if (fits(step)) {
          chosen.emplace_back(&plan, &step);
          bytes += step.size_bytes;
        } else {
          plan.revisit_at(now_ms);
        }
      }
    }
    return chosen;
  }

  /// Rules are replicated and tiers are not, so a rule may name a tier that only another site has.
  Task<> postpone_missing_tiers(Batch& batch, const Clock& clock) {
    std::set<std::string> tiers;
    for (const KeyPlan& plan : batch.plans()) {
      for (const Step& step : plan.steps()) tiers.emplace(step.action.tier);
    }
    for (const std::string& tier : tiers) {
      const metadata::GetEntry query{metadata::kClusterScope, std::string(metadata::kTierKind), tier};
      CO_TRY_LET(const auto entry, co_await services_->metadata.read(query));
      if (entry) continue;
      const metadata::GetBinding binding{batch.fence().scope};
      CO_TRY_LET(const auto bound, co_await services_->metadata.read(binding));
      if (!bound) break;
      for (KeyPlan& plan : batch.plans()) plan.postpone(tier, clock.now_unix_ms());
    }
    co_return Unit{};
  }

  Task<> move_batch(jobs::Run& run, BucketQueue queue) {
    const Clock& clock = run.context().clock;
    Batch batch(*services_, queue, clock);
    CO_TRY_LET(const bool has_rules, co_await batch.read());
    if (!has_rules) co_return Unit{};
    CO_TRY(co_await postpone_missing_tiers(batch, clock));
    const std::string tier = choose_tier(batch);
    const auto waiting = std::ranges::find_if(batch.plans(), [](const KeyPlan& plan) { return !plan.steps().empty(); });
    if (waiting == batch.plans().end()) co_return co_await batch.finish();
    if (tier.empty()) {
      awaited_tiers_[queue] = waiting->steps().front().action.tier;
      co_return Unit{};
    }

    last_served_ = queue;
    const Chosen chosen = choose_steps(batch, tier, clock.now_unix_ms());
    tiers::TransitionRequest request{.bucket = queue.bucket, .tier = tier, .fence = batch.fence()};
    request.stopping = [&run] { return run.stopping(); };
    for (const auto& each : chosen) request.versions.push_back(each.second->version);
    const auto moved = co_await transfer(run.context().runtime, std::move(request));
    for (std::size_t i = 0; i < chosen.size(); ++i) {
      batch.note_result(*chosen[i].first, *chosen[i].second, moved ? (*moved)[i] : moved.code());
    }
    // After a failure, too: the keys move to the end of the queue, behind those of other tiers.
    if (!run.stopping()) CO_TRY(co_await batch.finish());
    if (moved) co_return Unit{};
    const Error& failure = moved.error();
    co_return error(failure.code,
                    "transition to " + tier + ": " +
                        (failure.detail.empty() ? std::string(firn::to_string(failure.code)) : failure.detail));
  }

  Task<std::vector<std::optional<Errc>>> transfer(Runtime& runtime, tiers::TransitionRequest request) {
    const auto release = [](unsigned* count) { --*count; };
    const std::unique_ptr<unsigned, decltype(release)> slot(&++services_->transfers[request.tier]);
    co_return co_await on_worker(runtime, services_->mover.transition(std::move(request)));
  }

  Services* services_;
  FailedQueues backoff_;
  std::set<BucketQueue> running_;
  std::map<BucketQueue, std::string> awaited_tiers_;  ///< Queues whose next batch needs a tier that is busy.
  BucketQueue last_served_;
  std::uint64_t batches_finished_ = 0;
};

}  // namespace

jobs::Job transition_job(Services& services) {
  jobs::Job job = lifecycle_job(kTransitionJob, services.pace);
  job.step = [transitions = Transitions(services)](jobs::Run& run) mutable { return transitions.step(run); };
  return job;
}

}  // namespace firn::lifecycle
