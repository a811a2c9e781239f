#include "on_demand_jobs.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <utility>

#include "firn/base/log.h"

namespace firn::server {

OnDemandJobs::OnDemandJobs(Runtime& runtime) : runtime_(runtime), gate_(runtime.io(0).get_executor()) {}

Result<boost::json::object> OnDemandJobs::start(const std::string& name, Work work) {
  auto& runs = jobs_[name];
  if (!runs.empty() && runs.back().state == "running") {
    return client_error(Errc::conditional_request_conflict, name + " is already running");
  }
  if (!gate_.enter()) return error(Errc::cancelled, "the server is shutting down");
  if (runs.size() == kKept) runs.pop_front();
  runs.push_back({.run = ++runs_, .started_unix_ms = system_clock_source().now_unix_ms()});
  boost::asio::co_spawn(runtime_.io(0), carry_out(name, std::move(work)),
                        boost::asio::detached);  // close() waits at the gate.
  return state(name, runs_);
}

boost::asio::awaitable<void> OnDemandJobs::carry_out(std::string name, Work work) {
  const Gate::Pass pass(gate_);
  auto result = co_await std::move(work);
  Job& job = jobs_[name].back();
  job.progress = nullptr;
  if (result) {
    job.result = *std::move(result);
    job.state = "done";
    co_return;
  }
  const Error& failure = result.error();
  job.error = std::string(to_string(failure.code)) + (failure.detail.empty() ? "" : ": " + failure.detail);
  if (!failure.message.empty()) job.error = failure.message;
  job.unavailable = failure.code == Errc::durability_unavailable || failure.code == Errc::ambiguous;
  job.state = "failed";
  log::warn("{} failed: {}", name, job.error);
}

void OnDemandJobs::report(const std::string& name, std::function<Progress()> progress) {
  jobs_.at(name).back().progress = std::move(progress);
}

boost::json::object OnDemandJobs::state(const std::string& name, std::optional<std::uint64_t> run) const {
  const boost::json::object never{{"job", name}, {"state", "never"}};
  const auto found = jobs_.find(name);
  if (found == jobs_.end() || found->second.empty()) return never;
  const auto& runs = found->second;
  auto job = std::prev(runs.end());
  if (run) job = std::find_if(runs.begin(), runs.end(), [&](const Job& each) { return each.run == *run; });
  if (job == runs.end()) return never;
  boost::json::object state{
      {"job", name}, {"run", job->run}, {"state", job->state}, {"started_unix_ms", job->started_unix_ms}};
  if (job->progress) {
    const Progress now = job->progress();
    state["progress"] =
        boost::json::object{{"phase", now.phase}, {"done", now.done}, {"total", now.total}, {"unit", now.unit}};
  }
  if (job->state == "done") state["result"] = job->result;
  if (job->state == "failed") state["error"] = job->error;
  if (job->unavailable) state["unavailable"] = true;
  return state;
}

}  // namespace firn::server
