#include "firn/iceberg/scheduler.h"

#include <functional>
#include <utility>

#include "advice.h"
#include "context.h"
#include "dispatcher.h"
#include "drops.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/compaction.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"
#include "growth.h"
#include "remote_poller.h"
#include "site_duties.h"
#include "sweep.h"
#include "table_metrics.h"

namespace firn::iceberg {

using namespace std::chrono_literals;

struct Scheduler::State {
  State(Runtime& runtime, objects::Store& store, Catalog& catalog, RemoteCatalogs& remotes, SchedulerOptions options)
      : context{runtime, store, store.metadata(), catalog.clock(), catalog, remotes, std::move(options)} {}

  SchedulerContext context;
  Dispatcher dispatcher{context};
  RemotePoller poller{context};
  TableCommands commands{context};
};

Scheduler::Scheduler(Runtime& runtime, objects::Store& store, Catalog& catalog, RemoteCatalogs& remotes,
                     SchedulerOptions options)
    : state_(std::make_unique<State>(runtime, store, catalog, remotes, std::move(options))) {
  table_metrics();
  set_manifest_cache_bytes(state_->context.options.manifest_cache_bytes);
  catalog.set_drop_handler(std::bind_front(record_drop, std::ref(state_->context)));
  catalog.set_limit_handler(std::bind_front(expire_at_limit, std::ref(state_->context)));
}

Scheduler::~Scheduler() = default;

// The leader's jobs use no fence, because each of their writes is safe to repeat.
void Scheduler::start(jobs::Runner& runner) {
  State* state = state_.get();
  SchedulerContext& context = state->context;
  context.wake = [&runner] { runner.wake("table-jobs"); };
  runner.add({.name = "table-jobs",
              .scope = jobs::Scope::node,
              .interval = context.tick(),
              .step = [state](jobs::Run&) { return state->dispatcher.pass(); },
              .retry_max = 2s});
  runner.add({.name = "table-sweep",
              .scope = jobs::Scope::cluster_leader,
              .interval = context.slow_period(),
              .step = [state](jobs::Run& run) { return sweep_tables(state->context, run); },
              .fenced = false});
  runner.add({.name = "table-resume",
              .scope = jobs::Scope::group_leader,
              .interval = context.period_min(),
              .step = [state](jobs::Run& run) { return queue_waiting_tables(state->context, run); },
              .fenced = false});
  runner.add({.name = "table-scans",
              .scope = jobs::Scope::node,
              .interval = context.period_min(),
              .step = [state](jobs::Run&) { return store_scan_counts(state->context); }});
  if (!context.options.automatic) return;
  runner.add({.name = "table-polls",
              .scope = jobs::Scope::cluster_leader,
              .interval = context.period_min(),
              .step = [state](jobs::Run& run) { return state->poller.pass(run); },
              .retry_max = 30s,
              .fenced = false});
}

void Scheduler::begin_stop() { state_->context.stopping = true; }

boost::asio::awaitable<void> Scheduler::stop() {
  begin_stop();
  return state_->dispatcher.close();
}

TableCommands& Scheduler::commands() { return state_->commands; }

}  // namespace firn::iceberg
