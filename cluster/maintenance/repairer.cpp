#include "repairer.h"

#include <algorithm>
#include <bit>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/experimental/parallel_group.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <iterator>
#include <map>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/jobs/runner.h"
#include "firn/maintenance/needed.h"
#include "maintenance_job.h"

namespace firn::objects {

Repairer::Repairer(MaintenanceContext context, Options options, jobs::Runner& runner)
    : context_(std::move(context)), options_(options), runner_(runner) {}

jobs::Job Repairer::job() {
  return maintenance_job(kJobName, jobs::Scope::node, context_.repairs ? kSharedPauseMax : kIdlePauseMax,
                         [this](jobs::Run& run) { return step(run); });
}

void Repairer::poke() { runner_.wake(kJobName); }

void Repairer::report(const volume::DamagedRecord& damaged) {
  ++pending_;
  boost::asio::post(context_.runtime.io(0), [this, damaged] {
    if (reports_.size() >= kReportsMax) {
      ++dropped_;
    } else if (reported_.insert(damaged.key).second) {
      reports_.push_back(damaged);
      poke();
      return;
    }
    --pending_;
  });
}

Repair::Progress Repairer::progress() const {
  return {.repairing = repairing_,
          .extents_repaired = repaired_,
          .bytes_repaired = repaired_bytes_.total_bytes(),
          .bytes_per_second = repaired_bytes_.bytes_per_second(),
          .repairs_failed = failed_,
          .reports_dropped = dropped_,
          .extents_failing = failing_,
          .reports_pending = pending_};
}

Task<jobs::Outcome> Repairer::step(jobs::Run& run) {
  run_ = &run;
  repaired_before_step_ = repaired_;
  list_was_empty_ = true;
  const Result<> forgotten = co_await forget_removed();
  const Result<bool> recorded = co_await record_reports();
  const auto begun = context_.clock.steady_now();
  const Result<bool> walked = co_await repair_degraded();
  const bool progressed = recorded.value_or(false) || walked.value_or(false);
  failing_ = std::exchange(failed_in_step_, {}).size();
  // Avoids constantly rescanning a long list of extents that cannot be repaired yet.
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(context_.clock.steady_now() - begun);
  if (!progressed) co_await run.pause(std::min(kLookShare * took, kFruitlessPauseMax));
  repairing_ = false;
  repaired_bytes_.count(0, context_.clock.steady_now());
  if (!walked) co_return walked.error();
  if (!recorded) co_return recorded.error();
  if (!forgotten) co_return forgotten.error();
  if (progressed) {
    const std::string count = std::to_string(repaired_ - repaired_before_step_);
    co_return jobs::Outcome{jobs::Outcome::Kind::worked, "repaired " + count + " extents"};
  }
  if (failing_ > 0) co_return error(last_failure_, std::to_string(failing_) + " extents could not be repaired");
  // A listed extent can become repairable without a change of the metadata, when a drive responds again.
  const auto quiet = list_was_empty_ && removed_.empty() ? jobs::kQuiet : std::chrono::seconds(0);
  co_return jobs::Outcome{jobs::Outcome::Kind::idle, "nothing to repair on this node", quiet};
}

Task<bool> Repairer::record_reports() {
  std::map<ExtentId, metadata::DegradedExtent> by_extent;
  std::size_t count = 0;
  for (; count < reports_.size() && by_extent.size() < kBatch; ++count) {
    const volume::DamagedRecord& damaged = reports_[count];
    auto& entry = by_extent[damaged.key.extent];
    entry.extent = damaged.key.extent;
    entry.set = damaged.set;
    entry.missing |= erasure::ShardMask{1} << damaged.key.shard;
  }
  if (count == 0) co_return false;
  std::vector<metadata::DegradedExtent> extents;
  for (const auto& [id, entry] : by_extent) extents.push_back(entry);
  CO_TRY(co_await context_.metadata.mark_missing(std::move(extents)));
  for (; count > 0; --count) {  // They are on the degraded list now.
    reported_.erase(reports_.front().key);
    reports_.pop_front();
    --pending_;
  }
  co_return true;
}

unsigned Repairer::turn_of(unsigned parity, erasure::ShardMask missing, erasure::ShardMask out) {
  const auto lost = static_cast<unsigned>(std::popcount(missing | out));
  if (lost <= parity) return parity - lost;
  return out == 0 ? 0 : kLastTurn;  // All shards may exist, though on other drives.
}

Task<bool> Repairer::repair_degraded() {
  turns_seen_ = 1;
  bool progressed = false;
  for (unsigned turn = 0; turn <= kLastTurn && !run_->stopping(); ++turn) {
    if ((turns_seen_ >> turn & 1U) == 0) continue;
    CO_TRY_LET(const bool repaired, co_await repair_turn(turn));
    progressed |= repaired;
  }
  co_return progressed;
}

Task<bool> Repairer::repair_turn(unsigned turn) {
  const auto now = [this] { return context_.clock.steady_now(); };
  auto fruitless_since = now();  // Advanced by the duration of successful repairs.
  bool progressed = false;
  ExtentId after;
  for (bool more = true; more && !run_->stopping();) {
    CO_TRY_LET(const Extents page, co_await context_.metadata.list_degraded(after, kBatch));
    more = page.size() == kBatch;
    list_was_empty_ &= page.empty();
    for (auto next = page.begin(); next != page.end() && !run_->stopping();) {
      Extents chosen = choose(next, page.end(), turn);
      after = std::prev(next)->extent;
      if (chosen.empty()) break;
      const auto begun = now();
      const bool repaired = co_await repair_together(std::move(chosen), turn == 0);
      progressed |= repaired;
      if (repaired) fruitless_since += now() - begun;
      if (turn == 0 || now() < next_look_) continue;
      // Drives may have gone out since, and damage been found.
      CO_TRY_LET(const bool endangered, co_await repair_turn(0));
      progressed |= endangered;
      more = true;  // The page is old now: it may have extents that were just repaired.
      break;
    }
  }
  if (turn == 0) next_look_ = now() + std::max(kLookPause, kLookShare * (now() - fruitless_since));
  co_return progressed;
}

Repairer::Extents Repairer::choose(Extents::const_iterator& next, Extents::const_iterator end, unsigned turn) {
  const auto map = context_.volumes.map();
  Extents chosen;
  std::uint64_t bytes = 0;
  for (; next != end && chosen.size() < kSmallAtOnce; ++next) {
    const auto* set = map ? map->find_set(next->set) : nullptr;
    if (!set) continue;
    const erasure::ShardMask out = map->shards_out(*set);
    metadata::DegradedExtent extent = *next;
    extent.missing &= ~out;  // The others have no drive to go to.
    if (extent.missing == 0) continue;
    const auto first = static_cast<std::size_t>(std::countr_zero(extent.missing));
    if (context_.repairs && !context_.repairs(set->members[first])) continue;
    const unsigned own_turn = turn_of(set->shape.parity, next->missing, out);
    turns_seen_ |= 1U << own_turn;
    if (own_turn > turn) continue;
    bytes += std::min(extent.extent_bytes, kStripeBytes);
    const std::uint64_t stripes_max = chosen.size() < kAtOnce ? options_.stripes_at_once : 1;
    if (!chosen.empty() && bytes > stripes_max * kStripeBytes) break;
    chosen.push_back(extent);
  }
  return chosen;
}

boost::asio::awaitable<bool> Repairer::repair_together(Extents extents, bool is_urgent) {
  namespace asio = boost::asio;
  repairing_ = true;
  const auto begin = [this](const metadata::DegradedExtent& extent) {
    return asio::co_spawn(context_.runtime.io(0), repair_or_warn(extent), asio::deferred);
  };
  const auto begun = context_.clock.steady_now();
  std::vector<decltype(begin(extents.front()))> repairs;
  for (const auto& extent : extents) repairs.push_back(begin(extent));
  const auto [order, thrown, repaired] = co_await asio::experimental::make_parallel_group(std::move(repairs))
                                             .async_wait(asio::experimental::wait_for_all(), asio::use_awaitable);
  for (const std::exception_ptr& exception : thrown) {
    if (exception) std::rethrow_exception(exception);
  }
  const auto pause = std::chrono::round<std::chrono::milliseconds>(
      background_pause(std::exchange(spent_bytes_, 0), options_.bytes_per_second, context_.clock.steady_now() - begun,
                       is_urgent ? nullptr : options_.yields_to));
  if (pause.count() > 0) co_await run_->pause(pause);
  // The pass may take days, and reports are only in memory. Rejected reports wait for the next step.
  (void)co_await record_reports();
  co_return std::ranges::find(repaired, true) != repaired.end();
}

boost::asio::awaitable<bool> Repairer::repair_or_warn(metadata::DegradedExtent extent) {
  const auto repaired = co_await repair_extent(extent);
  if (repaired) {
    failed_in_step_.erase(extent.extent);
  } else {
    if (failed_in_step_.size() < kReportsMax) failed_in_step_.insert(extent.extent);
    failing_ = std::max<std::uint64_t>(failing_, failed_in_step_.size());  // A step can take days.
    ++failed_;
    last_failure_ = repaired.error().code;
    log::warn("repair of extent {}: {} {}", to_string(extent.extent), to_string(repaired.error().code),
              repaired.error().detail);
  }
  co_return repaired.has_value();
}

SetEpoch Repairer::epoch_of(SetId id) const {
  const auto map = context_.volumes.map();
  const auto* set = map ? map->find_set(id) : nullptr;
  return set ? set->epoch : SetEpoch{};
}

/// Extents that lost their last reference leave the list.
Task<bool> Repairer::still_degraded(ExtentId extent) {
  const ExtentId before{extent.lease, extent.counter - 1};  // Counters begin at 1.
  CO_TRY_LET(const auto next, co_await context_.metadata.list_degraded(before, 1));
  co_return !next.empty() && next.front().extent == extent;
}

/// A freed extent is deleted from the drives only once, so records that repair appended afterwards would leak.
Task<> Repairer::forget_removed() {
  if (removed_.empty()) co_return Unit{};
  std::vector<ExtentId> asked;
  for (const auto& [extent, removed] : removed_) asked.push_back(extent);
  CO_TRY_LET(const auto needed, co_await context_.metadata.needed(asked));
  volume::ExtentsBySet gone;
  const auto old = context_.clock.steady_now() - kRemovedPatience;
  const auto map = context_.volumes.map();
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const Removed removed = removed_.at(asked[i]);
    if (!needed[i]) {
      const auto* const set = map->find_set(removed.set);
      const bool all_hear = set == nullptr || map->shards_out(*set) == 0;
      if (all_hear) gone[removed.set].push_back(asked[i]);
    } else if (removed.since < old) {  // Else it may wait in the free queue, removed already.
      removed_.erase(asked[i]);
    }
  }
  if (gone.empty()) co_return Unit{};
  for (const auto& [set, extents] : gone) {
    for (const ExtentId& extent : extents) CO_TRY(FIRN_INVARIANT(!is_reported_needed(extent, asked, needed)));
  }
  const auto untold = co_await context_.volumes.remove(gone);
  for (const auto& [set, extents] : gone) {
    if (untold.sets.contains(set)) continue;
    for (const ExtentId extent : extents) removed_.erase(extent);
  }
  if (!untold.sets.empty()) co_return error(Errc::drive_out, "extents could not be removed:" + untold.why);
  co_return Unit{};
}

Task<> Repairer::repair_extent(const metadata::DegradedExtent& extent) {
  const volume::ExtentPart part{.id = extent.extent,
                                .set = extent.set,
                                .length_bytes = extent.extent_bytes,
                                .range = {.offset = 0, .length = extent.extent_bytes}};
  const SetEpoch epoch = epoch_of(extent.set);
  const auto repaired = co_await on_worker(context_.runtime, context_.volumes.repair(part, extent.missing));
  // A failed rebuild still reads the extent. If no drive accepts a shard, it stops after the first stripe.
  const bool refused = repaired && *repaired == 0;
  spent_bytes_ += refused ? std::min(extent.extent_bytes, kStripeBytes) : extent.extent_bytes;
  CO_TRY_LET(const bool degraded, co_await still_degraded(extent.extent));
  if (!degraded) {
    removed_.emplace(extent.extent, Removed{extent.set, context_.clock.steady_now()});
    co_return Unit{};
  }
  if (!repaired) CO_TRY(co_await record_unreadable(part, extent.missing, repaired.error().code));
  CO_TRY_LET(const erasure::ShardMask good, repaired);
  if (good == 0) co_return error(Errc::durability_unavailable, "no drive has stored a rebuilt shard");
  CO_TRY(FIRN_INVARIANT((good & ~extent.missing) == 0));  // No other shard was read back.
  // Rejected if a drive that was found good has since been replaced by one without the shard.
  const std::vector<metadata::GoodShards> list(1, {.extent = extent.extent, .epoch = epoch, .shards = good});
  CO_TRY(co_await context_.metadata.mark_good(list));
  run_->set_progress({.done = ++repaired_ - repaired_before_step_});
  repaired_bytes_.count(extent.extent_bytes, context_.clock.steady_now());
  co_return Unit{};
}

Task<> Repairer::record_unreadable(volume::ExtentPart part, erasure::ShardMask missing, Errc failure) {
  const auto map = context_.volumes.map();
  const auto* const set = map->find_set(part.set);
  if (set == nullptr || (failure != Errc::corrupt && failure != Errc::not_found)) co_return Unit{};
  if (std::popcount(missing | map->shards_out(*set)) > set->shape.parity) co_return Unit{};  // Known already.
  // A read reports each shard that is corrupt or missing. Unlike `verify`, it blames none whose drive is unreachable.
  spent_bytes_ += part.length_bytes;
  const auto reader = context_.volumes.read(std::vector<volume::ExtentPart>(1, part));
  for (bool more = true; more && !run_->stopping();) {
    CO_TRY_LET(const ByteView bytes, co_await reader->next());
    more = !bytes.empty();
  }
  co_return Unit{};
}

std::unique_ptr<Repair> Repair::make(MaintenanceContext context, Options options, jobs::Runner& runner) {
  return std::make_unique<Repairer>(std::move(context), options, runner);
}

}  // namespace firn::objects
