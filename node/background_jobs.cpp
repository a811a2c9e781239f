#include "firn/node/background_jobs.h"

#include <utility>

#include "firn/cluster/membership/leadership.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {

using metadata::GroupId;

objects::MaintenanceContext BackgroundJobs::context(const Leadership* leadership) const {
  objects::MaintenanceContext context{
      .runtime = node_.runtime,
      .metadata = node_.metadata,
      .volumes = node_.volumes,
      .clock = system_clock_source(),
      .drive = [this](DriveIndex drive) { return node_.drives.find_service(drive); },
      .first_open_lease = [this](GroupId group) { return store_.first_open_lease(group); },
      .renew_leases = [this] { return store_.renew_leases(); },
      .reads_since = [this](GroupId group) { return store_.reads_since(group); }};
  if (leadership == nullptr) return context;
  // In a cluster, the leader knows the leases and readers of all nodes from their heartbeats.
  context.first_open_lease = [leadership](GroupId group) { return leadership->first_open_lease(group); };
  context.reads_since = [leadership](GroupId group) { return leadership->reads_since(group); };
  context.first_open_lease_heard = [leadership](GroupId group) { return leadership->first_open_lease_heard(group); };
  context.repairs = [this, leadership](DriveIndex drive) {
    return node_.drives.find(drive) || leadership->repairs_for(owner_of(node_.keeper.current(), drive));
  };
  return context;
}

void BackgroundJobs::start_repair(const Leadership* leadership) {
  repair_ = objects::Repair::make(context(leadership), {.bytes_per_second = node_.options.repair_bytes_per_second});
  repair_->start();
  node_.events.set_repair(repair_.get());
}

void BackgroundJobs::start_collection(const Leadership* leadership) {
  collection_ = objects::Maintenance::make(paused_by(reconciler_, context(leadership)),
                                           {.reclaim_grace = node_.options.reclaim_grace});
  collection_->start();
}

boost::asio::awaitable<void> BackgroundJobs::stop_collection() {
  const auto ended = std::exchange(collection_, nullptr);
  if (ended) co_await ended->stop();
}

boost::asio::awaitable<void> BackgroundJobs::stop() {
  node_.events.set_repair(nullptr);
  if (repair_) co_await repair_->stop();
  co_await stop_collection();
}

}  // namespace firn::server
