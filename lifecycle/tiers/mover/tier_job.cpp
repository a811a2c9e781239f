#include "tier_job.h"

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <map>

#include "firn/base/gate.h"
#include "firn/base/transfer_window.h"
#include "firn/base/wait_on.h"

namespace firn::tiers {
namespace {

using Steady = std::chrono::steady_clock;

/// A failed lane waits up to this many poll intervals.
constexpr int kBackoffIntervalsMax = 8;

/// The step of a job. The runner copies it for each group before the first call.
class Lanes {
 public:
  Lanes(const Services& services, TierJob job) : services_(services), job_(std::move(job)) {}

  Task<jobs::Outcome> operator()(jobs::Run& run) {
    if (run.first()) slots_.clear();
    const auto executor = services_.runtime.io(0).get_executor();
    Step step{run, Gate(executor), boost::asio::steady_timer(executor)};
    Result<> polled;
    while (!run.stopping()) {
      const std::uint64_t ended = step.ended;
      polled = co_await without_exceptions(poll(step));
      if (step.ended != ended) continue;
      if (step.running == 0) break;
      boost::system::error_code ignored;
      step.timer.expires_after(services_.poll_interval());
      co_await step.timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
    }
    co_await step.gate.close();
    CO_TRY(std::move(polled));
    co_return outcome(step);
  }

 private:
  struct Slot {
    Lane lane;
    bool running = false;
    int backoff_intervals = 1;
    Steady::time_point not_before = {};
    Result<> last = {};
  };
  struct Step {
    jobs::Run& run;
    Gate gate;
    boost::asio::steady_timer timer;  ///< Cancelled when a pass ends.
    std::uint64_t running = 0, ended = 0, done = 0;
  };

  /// A group without a leader does not hold up the others.
  Task<> poll(Step& step) {
    Result<> result;
    for (metadata::GroupId group; group.value < services_.metadata.groups(); ++group.value) {
      if (job_.scope == jobs::Scope::group_leader && group != step.run.group()) continue;
      const metadata::ListTiers list{metadata::group_scope(group)};
      auto tiers = co_await services_.metadata.read(list);
      if (!tiers) {
        result = tiers.error();
        continue;
      }
      for (metadata::TierState& tier : *tiers) {
        auto ownership = co_await load_ownership(services_.metadata, tier.name);
        if (!ownership) result = ownership.error();
        if (ownership) start_if_due(step, group, std::move(tier), *std::move(ownership));
      }
    }
    co_return result;
  }

  void start_if_due(Step& step, metadata::GroupId group, metadata::TierState tier, Ownership ownership) {
    Slot& slot = slots_.try_emplace({group, tier.name}, Slot{.lane = {services_, group}}).first->second;
    if (slot.running) return;
    slot.lane.run = &step.run;
    slot.lane.tier = std::move(tier);
    slot.lane.ownership = std::move(ownership);
    if (slot.lane.tier.retired || !job_.has_work(slot.lane)) {
      slot.last = Unit{};
    } else if (Steady::now() >= slot.not_before && step.gate.enter()) {
      slot.running = true;
      ++step.running;
      spawn_quiet(services_.runtime.io(0), run_pass(&step, &slot, Gate::Pass(step.gate)));
    }
  }

  boost::asio::awaitable<void> run_pass(Step* step, Slot* slot, [[maybe_unused]] Gate::Pass pass) {
    slot->lane.done = 0;
    slot->last = co_await without_exceptions(job_.pass(slot->lane));
    const bool progressed = slot->last && slot->lane.done > 0;
    slot->backoff_intervals = slot->last ? 1 : std::min(slot->backoff_intervals * 2, kBackoffIntervalsMax);
    slot->not_before = Steady::now() + services_.poll_interval() * (progressed ? 0 : slot->backoff_intervals);
    // A tier is admitted before it is added, and the addition may have failed.
    if (slot->last.code() == Errc::not_found) slot->last = Unit{};
    slot->running = false;
    --step->running;
    ++step->ended;
    step->done += slot->lane.done;
    step->run.set_progress({.done = step->done});
    step->timer.cancel();
  }

  Result<jobs::Outcome> outcome(const Step& step) const {
    for (const auto& [id, slot] : slots_) {
      if (!slot.last) return error(slot.last.error().code, "tier " + id.second + ": " + slot.last.error().detail);
    }
    if (slots_.empty()) return jobs::Outcome{.reason = "nothing to do", .quiet = jobs::kQuiet};
    if (step.done == 0) return jobs::Outcome{jobs::Outcome::Kind::idle, "nothing to do"};
    return jobs::Outcome{jobs::Outcome::Kind::worked, std::to_string(step.done) + " " + job_.unit};
  }

  const Services& services_;
  TierJob job_;
  std::map<std::pair<metadata::GroupId, std::string>, Slot> slots_;
};

}  // namespace

jobs::Job make_job(const Services& services, TierJob job) {
  jobs::Job made{.name = job.name, .scope = job.scope, .interval = services.poll_interval()};
  made.retry_max = services.poll_interval();
  made.fenced = false;
  made.step = Lanes(services, std::move(job));
  return made;
}

}  // namespace firn::tiers
