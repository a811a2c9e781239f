#include "firn/node/background_jobs.h"

#include "firn/cluster/membership/leadership.h"
#include "firn/cluster/recovery/reconciler.h"
#include "firn/node/run_state.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {

using metadata::GroupId;

/// Every job of the server, one row each.
std::vector<jobs::Job> BackgroundJobs::table() {
  return {
      repair_->job(),
      collection_->reclaim_job(),
      collection_->sweep_job(),
  };
}

BackgroundJobs::BackgroundJobs(const NodeServices& node, objects::Store& store)
    : node_(node),
      store_(store),
      runner_({.runtime = node.runtime,
               .metadata = node.metadata,
               .volumes = node.volumes,
               .store = store,
               .clock = system_clock_source()},
              metrics()) {}

objects::MaintenanceContext BackgroundJobs::context(const Leadership* leadership) const {
  objects::MaintenanceContext context{
      .runtime = node_.runtime,
      .metadata = node_.metadata,
      .volumes = node_.volumes,
      .clock = system_clock_source(),
      .drive = [this](DriveIndex drive) { return node_.drives.find_service(drive); },
      .first_open_lease = [this](GroupId group) { return node_.state.reported_lease(store_.first_open_lease(group)); },
      .renew_leases = [this] { return store_.renew_leases(); },
      .reads_since = [this](GroupId group) { return node_.state.reported_reads(store_.reads_since(group)); },
      .lacks_space = [this] { return node_.state.lacks_space(); }};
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

void BackgroundJobs::start(const Reconciler& reconciler, const Leadership* leadership) {
  const NodeOptions& options = node_.options;
  repair_ = objects::Repair::make(context(leadership),
                                  {.bytes_per_second = options.repair_bytes_per_second, .yields_to = &request_load()},
                                  runner_);
  collection_ = objects::Maintenance::make(paused_by(reconciler, context(leadership)),
                                           {.reclaim_grace = options.reclaim_grace}, runner_);
  for (const auto& job : table()) runner_.add(job);
  runner_.start();
  node_.events.set_repair(repair_.get());
  if (leadership != nullptr) return;
  set_leader(true);
  runner_.set_group_leader({}, true);
}

void BackgroundJobs::set_leader(bool leads) {
  leads_ = leads;
  runner_.set_cluster_leader(leads);
}

boost::asio::awaitable<void> BackgroundJobs::stop() {
  node_.events.set_repair(nullptr);
  co_await runner_.stop();
}

}  // namespace firn::server
