#include "import_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <thread>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "peers.h"

namespace firn::cli {
namespace {

using boost::json::object;

constexpr std::chrono::milliseconds kImportPollMin{10};
constexpr std::chrono::milliseconds kImportPollMax{500};
constexpr std::chrono::seconds kImportProgressInterval{2};
/// Longer lists are cut. --json has up to 1,000 entries.
constexpr std::size_t kImportLinesMax = 100;

Result<object> await_end(const AdminClient& server, const ImportRun& run, object status, std::string on_interrupt) {
  Progress progress(server.terminal(), run.title, std::move(on_interrupt));
  const std::string id = text_at(status, "id");
  auto shown_at = std::chrono::steady_clock::now();
  for (auto pause = kImportPollMin; text_at(status, "state") == "running";
       pause = std::min(pause + pause / 2, kImportPollMax)) {
    if (std::chrono::steady_clock::now() - shown_at >= kImportProgressInterval) {
      progress.log(run.log_line(status));
      shown_at = std::chrono::steady_clock::now();
    }
    std::this_thread::sleep_for(pause);
    auto next = server.call("GET", run.path, {});
    if (!next) return followed_by(next.error(), "Repeat the command to continue.");
    status = *std::move(next);
    progress.update(run.activity(status));
    if (text_at(status, "id") == id) continue;
    return client_error(Errc::io_error,
                        "the server has restarted, or --endpoint leads to several nodes. Repeat the command with the "
                        "address of one node to continue.");
  }
  return status;
}

std::string findings(const object& result, const char* list, const char* title, std::uint64_t total) {
  if (total == 0) return {};
  std::string text = fmt::format("\n{}:\n", title);
  const auto rows = array_at(result, list);
  const std::size_t shown = std::min(rows.size(), kImportLinesMax);
  for (std::size_t i = 0; i < shown; ++i) {
    const object& row = rows[i].as_object();
    const std::string id = text_at(row, "version_id");
    text += fmt::format("  {}/{}{}: {}\n", text_at(row, "bucket"), text_at(row, "key"),
                        id.empty() || id == "null" ? "" : " (version " + id + ")", text_at(row, "reason"));
  }
  if (total > shown) text += fmt::format("  and {} more (see --json and the server's log)\n", total - shown);
  return text;
}

std::string notes(const object& result) {
  std::string text;
  for (const auto& each : array_at(result, "notes")) {
    text += fmt::format("  {}: {}\n", text_at(each.as_object(), "bucket"), text_at(each.as_object(), "text"));
  }
  return text.empty() ? text : "\nNotes:\n" + text;
}

}  // namespace

Result<object> start_and_follow_run(const AdminClient& endpoint, const ImportRun& run, const std::string& path,
                                    const object& body) {
  // A repeated command must find its run, and not start a second one on another node.
  TRY_LET(const AdminClient server, node_of_job(endpoint, run.path, JobUse::start));
  TRY_LET(object started, server.call("POST", path, {}, boost::json::serialize(body)));
  const std::string hint =
      fmt::format("The {} continues on the server. To stop it, run: {}", run.noun, run.cancel_command);
  TRY_LET(object status, await_end(server, run, std::move(started), hint));
  if (text_at(status, "state") == "finished") return status;
  return client_error(Errc::io_error, text_at(status, "error"));
}

Result<object> show_or_cancel_run(const AdminClient& endpoint, const ImportRun& run, bool cancels) {
  TRY_LET(const AdminClient server, node_of_job(endpoint, run.path, JobUse::follow));
  TRY_LET(object status, server.call(cancels ? "DELETE" : "GET", run.path, {}));
  const std::string state = text_at(status, "state");
  if (state == "running") {
    return cancels ? await_end(server, run, std::move(status), fmt::format("The {} is stopping.", run.noun)) : status;
  }
  if (!cancels && state != "none") return status;
  const object elsewhere = find_job_elsewhere(server, run.path, "none");
  if (cancels && text_at(elsewhere, "state") == "running") {
    return client_error(Errc::not_found,
                        fmt::format("no {} is running on this node. {}", run.noun, describe_elsewhere(elsewhere)));
  }
  if (state == "none" && !elsewhere.empty()) status["other_node"] = elsewhere;
  return status;
}

std::string format_findings(const object& report, std::uint64_t failures, std::uint64_t differences) {
  return notes(report) + findings(report, "failures", "Failed", failures) +
         findings(report, "differences", "Differences", differences);
}

}  // namespace firn::cli
