#include "firn/cluster/recovery/reconciler.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <string>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "firn/maintenance/fsck.h"

namespace firn::server {
namespace {

constexpr std::chrono::milliseconds kPollPause{100};
/// A step usually fails because a drive is unreachable, and the leader marks such a drive out within 2.5 s.
constexpr std::chrono::seconds kRetryPause{1};

}  // namespace

Task<> Reconciler::open(SetEpoch highest_on_drives) {
  CO_TRY_LET(const auto map, co_await parts_.metadata.cluster_map());
  parts_.keeper.note(map);
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(parts_.metadata, map));
  if (state == Reconciliation::done) {
    if (was_recovered(map)) state_ = state;
    co_return Unit{};
  }
  const auto raise = [highest_on_drives](MapChange& change) { change.raise_epochs(highest_on_drives); };
  co_return co_await parts_.keeper.change(raise);
}

void Reconciler::begin() {
  state_.reset();
  census_.reset();
  cancelled_ = true;
}

boost::asio::awaitable<void> Reconciler::stop() {
  cancelled_ = true;
  co_await gate_.close();
}

Reconciler::Online Reconciler::online() const {
  Online drives;
  for (const auto& drive : parts_.keeper.current().drives) {
    if (!drive.out) drives.emplace_back(drive.index, drive.uuid);
  }
  return drives;
}

ShardGaps Reconciler::gaps(const metadata::MapRecord& map) const {
  ShardGaps found = find_gaps(map, *census_);
  // The recovered metadata does not know the newer packs, so the census does not count their shards.
  found.any |= incomplete_packs_ > 0;
  found.unexplained |= incomplete_packs_ > 0;
  return found;
}

Reconciliation Reconciler::next_state() const {
  if (!census_) return Reconciliation::checking;
  const auto& map = parts_.keeper.current();
  const ShardGaps found = gaps(map);
  if (found.any && !awaited_drives(map).empty()) return Reconciliation::waiting_for_drives;
  if (found.unexplained && spans_nodes(map) && Clock::now() < census_at_ + parts_.node_timeout) {
    return Reconciliation::waiting_for_nodes;
  }
  return checked_ ? Reconciliation::done : Reconciliation::checking;
}

Task<> Reconciler::poll() {
  if (!pending()) co_return Unit{};
  if (!state_) {
    const metadata::MapRecord map = parts_.keeper.current();
    CO_TRY(co_await pause_after_recovery(parts_.metadata, map));
    CO_TRY_LET(state_, co_await load_reconciliation(parts_.metadata, parts_.keeper.current()));
    if (!pending()) co_return Unit{};
    log::info("reconciling recovered metadata with the drives; background deletion and rebalancing are paused");
  }
  if (auto now = online(); now != online_) {
    online_ = std::move(now);
    census_.reset();
    cancelled_ = true;
  }
  const Reconciliation next = next_state();
  if (next == Reconciliation::checking && !running_ && Clock::now() >= retry_at_) {
    spawn(census_ ? queue_missing() : survey());
  }
  co_return co_await record(next);
}

Task<> Reconciler::record(Reconciliation state) {
  if (state_ == state) co_return Unit{};
  state_.reset();  // The outcome of a failed write is unknown.
  CO_TRY(co_await store_reconciliation(parts_.metadata, parts_.keeper.current().version, state));
  state_ = state;
  log::info("reconciliation: {}", to_string(state));
  if (state == Reconciliation::done) census_.reset();
  co_return Unit{};
}

Task<> Reconciler::readmit(Hello node) {
  const auto drives = returning_drives(parts_.keeper.current(), node);
  if (drives.empty()) co_return Unit{};
  // First, so that the node never sees its drives in the map while deletion is allowed.
  CO_TRY(co_await record(Reconciliation::checking));
  census_.reset();
  cancelled_ = true;
  for (const auto& drive : drives) {
    log::info("{} of node {} is not in the recovered map: adding it", spelled(drive.index), node.node.value);
  }
  co_return co_await parts_.keeper.change([&node](MapChange& change) { server::readmit(change, node); });
}

void Reconciler::spawn(Task<> step) {
  if (!gate_.enter()) return;
  running_ = true;
  cancelled_ = false;
  boost::asio::co_spawn(parts_.runtime.io(0), run(std::move(step)),
                        boost::asio::detached);  // stop() waits at the gate.
}

boost::asio::awaitable<void> Reconciler::run(Task<> step) {
  const Gate::Pass pass(gate_);
  const auto done = co_await std::move(step);
  running_ = false;
  if (done || done.code() == Errc::cancelled) co_return;
  log::info("reconciliation will be retried: {} {}", to_string(done.error().code), done.error().detail);
  retry_at_ = Clock::now() + kRetryPause;
}

Task<> Reconciler::survey() {
  CensusInput input{parts_.runtime, parts_.metadata, {}, {}, {}, cancelled_};
  for (const auto& set : parts_.keeper.current().sets) input.sets.push_back(set.id);
  for (const auto& [drive, uuid] : online_) {
    input.drives.push_back(parts_.find(drive));
    if (!input.drives.back()) co_return error(Errc::drive_unreachable, spelled(drive));
  }
  for (metadata::GroupId group; group.value < parts_.metadata.groups(); ++group.value) {
    input.current_leases.push_back(parts_.lease(group));
  }
  CO_TRY_LET(Census census, co_await take_census(input));
  std::size_t adopted = 0;
  const auto adopt = [&](MapChange& change) { adopted = interrupted() ? 0 : adopt_shards(change, census); };
  CO_TRY(co_await parts_.keeper.change(adopt));
  if (adopted > 0) log::info("reconciliation: adopted {} shard slots from the drives that hold them", adopted);
  if (parts_.recover_packs) {
    const std::function<bool()> stopping = [this] { return interrupted(); };
    CO_TRY_LET(incomplete_packs_, co_await parts_.recover_packs(input.drives, stopping));
  }
  if (interrupted()) co_return error(Errc::cancelled, "the drives or the leader changed");
  census_ = std::move(census);
  census_at_ = Clock::now();
  checked_ = false;
  co_return Unit{};
}

Task<> Reconciler::queue_missing() {
  const auto give_up_absent = [this](MapChange& change) {
    if (interrupted()) return;
    drop_absent_sources(change, *census_);
    // A node that holds the missing shards may still return, and its drives must keep their numbers.
    if (spans_nodes(change.map()) && gaps(change.map()).unexplained) change.skip_drive_numbers();
  };
  CO_TRY(co_await parts_.keeper.change(give_up_absent));
  Fsck fsck({parts_.metadata, parts_.volumes, parts_.find, [this] { return interrupted(); }}, {});
  CO_TRY_LET(const FsckReport report, co_await fsck.run());
  if (interrupted()) co_return error(Errc::cancelled, "the drives or the leader changed");
  for (const auto drive : report.unchecked_drives) {
    if (is_in(parts_.keeper.current(), drive)) co_return error(Errc::drive_unreachable, spelled(drive));
  }
  log::info("reconciliation: checked {} extents, queued {} for repair", report.extents, report.missing_extents);
  if (report.unreadable > 0) {
    log::warn("reconciliation: {} extents are unreadable; firn verify lists the objects", report.unreadable);
  }
  checked_ = true;
  co_return Unit{};
}

void Reconciler::start_polling() {
  if (!pending() || !gate_.enter()) return;
  boost::asio::co_spawn(parts_.runtime.io(0), poll_until_done(), boost::asio::detached);  // stop() waits at the gate.
}

boost::asio::awaitable<void> Reconciler::poll_until_done() {
  const Gate::Pass pass(gate_);
  while (pending() && !gate_.closed()) {
    const auto polled = co_await poll();
    if (!polled) log::warn("reconciliation: {} {}", to_string(polled.error().code), polled.error().detail);
    co_await async_sleep(polled ? kPollPause : kRetryPause);
  }
}

objects::MaintenanceContext paused_by(const Reconciler& reconciler, objects::MaintenanceContext context) {
  // Both delete only below these bounds, and nothing is below zero.
  const auto bound = [&reconciler](auto& limit, auto unset) {
    limit = [&reconciler, inner = limit, unset](metadata::GroupId group) {
      if (reconciler.pending()) return decltype(unset){0};
      return inner ? inner(group) : unset;
    };
  };
  bound(context.first_open_lease, LeaseId{0});
  bound(context.first_open_lease_heard, LeaseId{0});
  bound(context.reads_since, metadata::kNeverFreed);
  return context;
}

}  // namespace firn::server
