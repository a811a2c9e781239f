// The commands that run a maintenance job and wait for it.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "commands/table.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using Json = boost::json::object;
using Clock = std::chrono::steady_clock;
using enum Option::Kind;

/// The job outlives a restart of the server or an election, so the wait does too.
constexpr auto kOutageMax = 60s;

/// Writes to standard error: one line that is updated on a terminal, and otherwise a line now and then.
class ProgressLine {
 public:
  ProgressLine() = default;
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;
  ~ProgressLine() {
    if (terminal_ && !shown_.empty()) std::fputs("\r\033[K", stderr);
  }

  void show(const std::string& line) {
    if (line == shown_ || Clock::now() < next_) return;
    shown_ = line;
    std::fputs((terminal_ ? "\r\033[K" + line : line + "\n").c_str(), stderr);
    if (!terminal_) next_ = Clock::now() + 5s;
  }

 private:
  const bool terminal_ = isatty(STDERR_FILENO) == 1;
  std::string shown_;
  Clock::time_point next_ = Clock::now() + 1s;
};

std::string describe_state(const Json& state) {
  if (text_at(state, "state") != "running") return "Waiting for another job to finish";
  const std::string progress = format_progress(state);
  const std::uint64_t node = number_at(state, "node");
  return "Running" + (node == 0 ? "" : fmt::format(" on node {}", node)) + (progress.empty() ? "" : ": " + progress);
}

Result<Json> run_table_job(const Arguments& arguments, const Environment& environment, const std::string& job,
                           AdminClient::Parameters parameters) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  parameters.emplace_back("table", arguments.text("TABLE"));
  if (arguments.flag("--dry-run")) parameters.emplace_back("dry_run", "true");
  const auto accepted = server->call("POST", "tables/" + job, std::move(parameters));
  if (!accepted) return accepted.error();
  const std::string path = "tables/requests/" + text_at(*accepted, "request");

  ProgressLine progress;
  auto last_response = Clock::now();
  for (auto pause = 20ms;; pause = std::min(pause * 3 / 2, 500ms)) {
    std::this_thread::sleep_for(pause);
    const auto state = server->call("GET", path, {});
    if (state && state->contains("result")) return state->at("result").as_object();
    if (state) last_response = Clock::now();
    progress.show(state ? describe_state(*state) : "Waiting for the server");
    if (!state && Clock::now() - last_response > kOutageMax) {
      return client_error(Errc::io_error, state.error().message + "; the job may continue: see firn table show");
    }
  }
}

Report render_job(const Json& result, const Arguments&) {
  const bool failed = text_at(result, "outcome") == "failed";
  std::string out = text_at(result, "table") + ": ";
  if (flag_at(result, "dry_run")) out += "dry run: ";
  if (failed) out += text_at(result, "job") + " failed: ";
  out += text_at(result, "reason") + "\n" + format_members(object_at(result, "counts"));
  const Json skipped = object_at(result, "skipped");
  for (const auto& member : skipped) {
    out += fmt::format("  skipped {}: {}\n", format_count(number_at(skipped, member.key()), "file"),
                       printable(member.key()));
  }
  return {out, failed ? ExitCode::failure : ExitCode::success};
}

constexpr Option kDryRun{"--dry-run", flag, "", "Report what would happen, and change nothing."};

constexpr Option kCompactOptions[]{
    kTableArgument,
    {"--method", choice, "auto|rewrite", "With rewrite, files are always decoded and never stitched. Default: auto."},
    kDryRun,
};

Result<Json> compact(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--method");
  return run_table_job(arguments, environment, "compact", std::move(parameters));
}

constexpr Option kExpireOptions[]{
    kTableArgument,
    {"--older-than", text, "DURATION", "Such as 7d. Default: the policy, the table's properties, or five days."},
    {"--retain-last", text, "COUNT", "Snapshots to keep on each branch. Default: the policy, the properties, or 1."},
    kDryRun,
};

Result<Json> expire(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--older-than");
  add_parameter(parameters, arguments, "--retain-last");
  return run_table_job(arguments, environment, "expire", std::move(parameters));
}

constexpr Option kOrphansOptions[]{
    kTableArgument,
    {"--older-than", text, "DURATION", "Leave younger files alone. Default: the policy, or 3d."},
    {"--exclusive-location", flag, "",
     "No other table has files in this location. Without it, the orphans of another catalog's table are only counted."},
    kDryRun,
};

Result<Json> orphans(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--older-than");
  if (arguments.flag("--exclusive-location")) parameters.emplace_back("exclusive_location", "true");
  return run_table_job(arguments, environment, "orphans", std::move(parameters));
}

constexpr Option kTierOptions[]{kTableArgument, kDryRun};

Result<Json> tier(const Arguments& arguments, const Environment& environment) {
  return run_table_job(arguments, environment, "tier", {});
}

constexpr Option kTrashOptions[]{
    kTableArgument,
    {"--restore", flag, "", "Move the files back."},
    {"--empty", flag, "", "Delete the files for good."},
    {"--older-than", text, "DURATION", "With --empty: only files that have been in the trash for this long."},
    kDryRun,
};

Result<Json> trash(const Arguments& arguments, const Environment& environment) {
  const bool restore = arguments.flag("--restore"), empty = arguments.flag("--empty");
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--older-than");
  if (restore && empty) return client_error(Errc::invalid_argument, "--restore and --empty exclude each other");
  if (!empty && !parameters.empty()) return client_error(Errc::invalid_argument, "--older-than needs --empty");
  if (!restore && !empty) {
    return call(arguments, environment, "GET", "tables/trash", {{"table", arguments.text("TABLE")}});
  }
  return run_table_job(arguments, environment, empty ? "empty-trash" : "restore-trash", std::move(parameters));
}

Report render_trash(const Json& result, const Arguments& arguments) {
  if (result.contains("outcome")) return render_job(result, arguments);
  return {fmt::format("Trash of {} in {}: {}\n", text_at(result, "table"), text_at(result, "location"),
                      format_trash(result))};
}

}  // namespace

extern const Command kTableCompact{
    .name = "table compact",
    .summary = "Merge a table's small files and apply its deletes.",
    .options = kCompactOptions,
    .request = compact,
    .render = render_job,
    .details =
        "Ignores the thresholds and the quiet period of automatic compaction. Waits for the job, which "
        "continues if the command is interrupted."};

extern const Command kTableExpire{.name = "table expire",
                                  .summary = "Remove old snapshots, and move their files to the trash.",
                                  .options = kExpireOptions,
                                  .request = expire,
                                  .render = render_job};

extern const Command kTableOrphans{.name = "table orphans",
                                   .summary = "Move files that no snapshot reaches to the trash.",
                                   .options = kOrphansOptions,
                                   .request = orphans,
                                   .render = render_job};

extern const Command kTableTier{
    .name = "table tier",
    .summary = "Move a table's cold files to tiers, and bring back those that it needs.",
    .options = kTierOptions,
    .request = tier,
    .render = render_job,
    .details = "Follows the bucket's lifecycle rules and the table's policy, as the automatic job does."};

extern const Command kTableTrash{.name = "table trash",
                                 .summary = "Show, restore or empty a table's trash.",
                                 .options = kTrashOptions,
                                 .request = trash,
                                 .render = render_trash};

}  // namespace firn::cli
