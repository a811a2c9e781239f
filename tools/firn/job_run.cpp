#include "job_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "firn/base/try.h"
#include "json_fields.h"
#include "peers.h"

namespace firn::cli {
namespace {

using boost::json::object;

constexpr std::chrono::milliseconds kPollMin{20};
constexpr std::chrono::milliseconds kPollMax{500};

std::string attach_hint(const std::string& name) { return fmt::format("To follow it, run: firn {} --attach", name); }

Result<object> start(const AdminClient& server, const JobRequest& job) {
  auto state = server.call("POST", job.path.empty() ? "jobs/" + job.name : job.path, job.parameters, job.body);
  if (state.code() != Errc::conditional_request_conflict || job.name == "backup") return state;
  return followed_by(state.error(), attach_hint(job.name));
}

Result<object> attach(const AdminClient& server, const std::string& name) {
  TRY_LET(object state, server.call("GET", "jobs/" + name, {}));
  if (text_at(state, "state") != "never") return state;
  const Error never = client_error(Errc::not_found, fmt::format("no {} has run on this node since it started", name));
  // A scrub attaches to all nodes anyway.
  const object elsewhere = name == "scrub" ? object() : find_job_elsewhere(server, "jobs/" + name, "never");
  return elsewhere.empty() ? never : followed_by(never, describe_elsewhere(elsewhere));
}

}  // namespace

Result<object> run_job(const AdminClient& server, const JobRequest& job,
                       const std::function<void(const object&)>& observe) {
  auto state = job.attach ? attach(server, job.name) : start(server, job);
  if (!state) return state;
  const std::string run = std::to_string(number_in(*state, "run"));
  Outage outage(server);
  for (auto pause = kPollMin; text_at(*state, "state") == "running"; pause = std::min(2 * pause, kPollMax)) {
    std::this_thread::sleep_for(pause);
    auto next = server.call("GET", "jobs/" + job.name, {{"run", run}});
    // The job does not survive a restart, so a lost connection ends the wait.
    const bool may_be_running = next.code() == Errc::request_timeout || next.code() == Errc::slow_down;
    if (!next && !may_be_running) return next;
    if (outage.gives_up(next)) return followed_by(next.error(), "The " + job.name + " may continue on the server.");
    if (!next) continue;
    state = std::move(next);
    if (text_at(*state, "state") == "running") observe(object_at(*state, "progress"));
  }
  if (const auto* result = state->if_contains("result"); result != nullptr && result->is_object()) {
    return result->as_object();
  }
  const std::string why = text_at(*state, "error");
  const Errc code = flag_in(*state, "unavailable") ? Errc::slow_down : Errc::internal;
  return client_error(code, why.empty() ? "the server restarted before " + job.name + " finished" : why);
}

Activity activity_of(std::string title, const object& progress) {
  return {std::move(title), number_in(progress, "done"), number_in(progress, "total"), text_at(progress, "unit")};
}

std::string continues_on_server(const std::string& name) {
  return fmt::format("The {} continues on the server. {}", name, attach_hint(name));
}

}  // namespace firn::cli
