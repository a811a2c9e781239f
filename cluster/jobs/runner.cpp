#include "firn/jobs/runner.h"

#include <algorithm>

#include "firn/base/assert.h"
#include "worker.h"

namespace firn::jobs {

using metadata::GroupId;

Runner::Runner(Context context, MetricRegistry& registry)
    : context_(context), registry_(registry), gate_(context.runtime.io(0).get_executor()) {}

Runner::~Runner() = default;

void Runner::add(const Job& job) {
  FIRN_ASSERT(!job.name.empty() && job.step);
  FIRN_ASSERT(std::ranges::none_of(workers_, [&job](const auto& worker) { return worker->job().name == job.name; }));
  const std::size_t copies = job.scope == Scope::group_leader ? context_.metadata.groups() : 1;
  for (GroupId group; group.value < copies; ++group.value) {
    auto worker = std::make_unique<Worker>(job, group, context_, registry_, gate_);
    {
      const std::lock_guard lock(mutex_);
      workers_.push_back(std::move(worker));
    }
    if (active_.contains({job.scope, group})) workers_.back()->set_active(true);
  }
}

void Runner::start() { set_active(Scope::node, {}, true); }

void Runner::set_cluster_leader(bool leads) { set_active(Scope::cluster_leader, {}, leads); }

void Runner::set_group_leader(GroupId group, bool leads) { set_active(Scope::group_leader, group, leads); }

void Runner::set_active(Scope scope, GroupId group, bool active) {
  if (gate_.closed()) return;
  if (active) {
    active_.emplace(scope, group);
  } else {
    active_.erase({scope, group});
  }
  for (const auto& worker : workers_) {
    if (worker->job().scope == scope && worker->group() == group) worker->set_active(active);
  }
}

boost::asio::awaitable<void> Runner::stop() {
  active_.clear();
  for (const auto& worker : workers_) worker->set_active(false);
  co_await gate_.close();
}

bool Runner::wake(std::string_view name) {
  const std::lock_guard lock(mutex_);
  bool found = false;
  for (const auto& worker : workers_) {
    if (worker->job().name != name) continue;
    found = true;
    boost::asio::post(context_.runtime.io(0), [woken = worker.get()] { woken->wake(); });
  }
  return found;
}

std::vector<Status> Runner::snapshot() const {
  std::vector<Status> all;
  all.reserve(workers_.size());
  for (const auto& worker : workers_) all.push_back(worker->status());
  return all;
}

}  // namespace firn::jobs
