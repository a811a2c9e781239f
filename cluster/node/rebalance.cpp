#include "rebalance.h"

#include <chrono>
#include <utility>
#include <vector>

#include "firn/base/sleep.h"
#include "firn/cluster/rebalance/shard_moves.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/node/background_jobs.h"

namespace firn::server {
namespace {

constexpr std::chrono::seconds kMachinePlanPause{1};
/// A single machine waits for a failed drive's replacement, and never gives its shard slots to other drives.
constexpr std::chrono::years kNeverLost{100};

Task<> remove_left(const DriveTable& drives, DriveIndex index, std::vector<volume::RecordKey> keys, SetEpoch until) {
  const auto drive = drives.find(index);
  if (!drive) co_return error(Errc::drive_out, "absent");
  co_return co_await drive->remove_left(std::move(keys), until);
}

}  // namespace

Mover::Parts mover_parts(const NodeServices& node) {
  const DriveTable& drives = node.drives;
  return {.runtime = node.runtime,
          .metadata = node.metadata,
          .keeper = node.keeper,
          .own = [&drives](DriveIndex drive) { return drives.find(drive); },
          .remove_left = [&drives](DriveIndex drive, std::vector<volume::RecordKey> keys,
                                   SetEpoch until) { return remove_left(drives, drive, std::move(keys), until); },
          .find = [&drives](DriveIndex drive) { return drives.find_service(drive); }};
}

Mover::Options mover_options(const NodeOptions& options) {
  return {
      .bytes_per_second = options.move_bytes_per_second, .yields_to = &request_load(), .grace = options.reclaim_grace};
}

boost::asio::awaitable<void> rebalance_machine(const NodeServices& node, BackgroundJobs& jobs,
                                               const Reconciler& reconciler) {
  ShardMoves moves({.runtime = node.runtime,
                    .metadata = node.metadata,
                    .keeper = node.keeper,
                    .maintenance = [&jobs] { return jobs.collection(); },
                    .serves = [](NodeId) { return false; },
                    .find = [&node](DriveIndex drive) { return node.drives.find_service(drive); },
                    .patience = {.node = kNeverLost}});
  Mover mover(mover_parts(node), mover_options(node.options));
  mover.start();
  while (!node.state.closing()) {
    if (!reconciler.pending() && !node.events.metadata_failed()) co_await moves.look(true);
    co_await async_sleep(kMachinePlanPause);
  }
  co_await mover.stop();
  co_await moves.stop();
}

}  // namespace firn::server
