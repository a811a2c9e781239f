#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "peers.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kJobsOptions[]{
    {.name = "--local", .help = "Query only the node at the endpoint, not the whole cluster."}};

/// Queries all peers in parallel, and adds their jobs to `result`.
void add_peers(const AdminClient& server, boost::json::object& result) {
  const Progress progress(server.terminal(), "Querying the other nodes", "Nothing was changed.");
  boost::json::array jobs = array_at(result, "jobs"), failed;
  for (const PeerResponse& peer : ask_peers(server, result, "jobs")) {
    if (peer.response) {
      for (auto& job : array_at(*peer.response, "jobs")) jobs.push_back(std::move(job));
    } else {
      failed.push_back(boost::json::object{{"node", peer.node}, {"error", peer.response.error().message}});
    }
  }
  result["jobs"] = std::move(jobs);
  result["failed_nodes"] = std::move(failed);
}

Result<boost::json::object> request_jobs(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  const AdminClient server = endpoint.pinned();
  auto result = server.call("GET", "jobs", {});
  if (result && result->contains("peers") && !arguments.flag("--local")) add_peers(server, *result);
  return result;
}

/// Clocks differ between nodes, so a negative interval counts as zero.
std::string interval(std::uint64_t from_ms, std::uint64_t to_ms) {
  return format_duration(to_ms > from_ms ? (to_ms - from_ms) / 1'000 : 0);
}

std::string number_or_dash(const boost::json::object& job, std::string_view name) {
  const auto* const value = job.if_contains(name);
  return value == nullptr || value->is_null() ? "-" : std::to_string(number_in(job, name));
}

std::string state_of(const boost::json::object& job) {
  const std::string state = text_at(job, "state");
  const auto progress = object_at(job, "progress");
  if (state != "running" || number_in(progress, "total") == 0) return state;
  return fmt::format("running ({}/{})", number_in(progress, "done"), number_in(progress, "total"));
}

std::vector<std::string> row_of(const boost::json::object& job, std::uint64_t now_ms) {
  const auto last = object_at(job, "last_run");
  const auto next_ms = number_in(job, "next_run_unix_ms");
  const std::string reason = text_at(last, "reason");
  return {text_at(job, "name"),
          number_or_dash(job, "node"),
          number_or_dash(job, "group"),
          state_of(job),
          std::to_string(number_in(job, "runs")),
          std::to_string(number_in(job, "failures")),
          last.empty() ? "-" : interval(number_in(last, "finished_unix_ms"), now_ms) + " ago",
          next_ms == 0 ? "-" : "in " + interval(now_ms, next_ms),
          last.empty() ? "-" : text_at(last, "result") + (reason.empty() ? "" : ": " + reason)};
}

Report render_jobs(const boost::json::object& result, const Arguments&) {
  std::vector<std::vector<std::string>> rows;
  const auto jobs = array_at(result, "jobs");
  // A job is on standby on all nodes but the leader. Those rows are shown only if no queried node runs the job.
  const auto active_elsewhere = [&jobs](const boost::json::object& job) {
    return std::ranges::any_of(jobs, [&job](const boost::json::value& each) {
      const auto& other = each.as_object();
      return text_at(other, "state") != "standby" && text_at(other, "name") == text_at(job, "name") &&
             number_in(other, "group") == number_in(job, "group");
    });
  };
  for (const auto& each : jobs) {
    const auto& job = each.as_object();
    if (text_at(job, "state") == "standby" && active_elsewhere(job)) continue;
    rows.push_back(row_of(job, number_in(result, "now_unix_ms")));
  }
  std::ranges::stable_sort(rows, {}, [](const auto& row) { return row.front(); });
  Table table({"JOB", "NODE", "GROUP", "STATE", "RUNS", "FAILURES", "LAST RUN", "NEXT RUN", "RESULT"}, {1, 2, 4, 5});
  for (auto& row : rows) table.add(std::move(row));
  Report report{table.text()};
  for (const auto& each : array_at(result, "failed_nodes")) {
    report.text += fmt::format("Could not query node {}: {}\n", number_in(each.as_object(), "node"),
                               text_at(each.as_object(), "error"));
    report.exit_code = ExitCode::failure;
  }
  return report;
}

}  // namespace

extern const Command kJobs{
    .name = "jobs",
    .summary = "Show the state and the last result of the background jobs.",
    .options = kJobsOptions,
    .request = request_jobs,
    .render = render_jobs,
    .details = "In a cluster, all nodes are queried. The counts start at zero when a node starts."};

}  // namespace firn::cli
