// The commands that run a maintenance job and wait for it.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "commands/table.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "rest_table.h"
#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using Json = boost::json::object;
using PollClock = std::chrono::steady_clock;
using enum Option::Kind;

constexpr auto kLogInterval = 5s;

std::string describe_state(const Json& state) {
  if (text_at(state, "state") != "running") return "Waiting for another job to finish";
  const std::string progress = format_progress(state);
  const std::uint64_t node = number_in(state, "node");
  return "Running" + (node == 0 ? "" : fmt::format(" on node {}", node)) + (progress.empty() ? "" : ": " + progress);
}

Activity table_activity(const std::string& job, const Json& state) {
  if (text_at(state, "state") != "running") return {describe_state(state)};
  const std::uint64_t node = number_in(state, "node");
  return activity_of("Running " + job + (node == 0 ? "" : fmt::format(" on node {}", node)),
                     object_at(state, "progress"));
}

Result<Json> run_table_job(const Arguments& arguments, const Environment& environment, const std::string& job,
                           AdminClient::Parameters parameters) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  if (arguments.flag("--dry-run")) parameters.emplace_back("dry_run", "true");
  return await_table_job(*server, arguments.text("TABLE"), job, std::move(parameters));
}

Report render_job(const Json& result, const Arguments&) {
  const bool failed = text_at(result, "outcome") == "failed";
  std::string out = text_at(result, "table") + ": ";
  if (flag_in(result, "dry_run")) out += "dry run: ";
  if (failed) out += text_at(result, "job") + " failed: ";
  Json counts = object_at(result, "counts");
  // Bytes that stay as old versions must not look freed.
  if (const std::uint64_t kept = number_in(counts, "bytes_kept"); kept > 0) {
    counts["bytes_deleted"] = number_in(counts, "bytes_deleted") - kept;
  }
  out += text_at(result, "reason") + "\n" + format_members(counts);
  const Json skipped = object_at(result, "skipped");
  for (const auto& member : skipped) {
    out += fmt::format("  skipped {}: {}\n", format_count(number_in(skipped, member.key()), "file"),
                       printable(member.key()));
  }
  return {out, failed ? ExitCode::failure : ExitCode::success};
}

constexpr Option kDryRun{"--dry-run", flag, "", "Report what would happen, and change nothing."};

constexpr Option kCompactOptions[]{
    kTableArgument,
    {"--method", choice, "auto|rewrite|deletes",
     "rewrite never stitches. deletes only converts equality deletes. Default: auto."},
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
    {"--max-snapshots", text, "COUNT|off", "Expire a branch's older snapshots before their age. Default: the policy."},
    kDryRun,
};

Result<Json> expire(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--older-than");
  add_parameter(parameters, arguments, "--retain-last");
  add_parameter(parameters, arguments, "--max-snapshots");
  return run_table_job(arguments, environment, "expire", std::move(parameters));
}

constexpr Option kUndoExpiryOptions[]{
    kOwnTableArgument,
    {"--since", text, "DURATION", "Undo all expiries of this period, such as 2d. Default: only the last one."},
    kDryRun,
};

Result<Json> undo_expiry(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--since");
  return run_table_job(arguments, environment, "undo-expiry", std::move(parameters));
}

constexpr Option kOrphansOptions[]{
    kTableArgument,
    {"--older-than", text, "DURATION", "Leave younger files alone. Default: the policy, or 3d."},
    {"--exclusive-location", flag, "",
     "The location holds only this table. Also remove files that are older than the table or outside its data and "
     "metadata folders, and the orphans of another catalog's table."},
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

constexpr Option kRetainOptions[]{kOwnTableArgument, kDryRun};

Result<Json> retain(const Arguments& arguments, const Environment& environment) {
  return run_table_job(arguments, environment, "retain", {});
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

Result<Json> await_table_job(const AdminClient& server, const std::string& table, const std::string& job,
                             AdminClient::Parameters parameters) {
  parameters.emplace_back("table", table);
  const auto accepted = server.call("POST", "tables/" + job, std::move(parameters));
  if (!accepted) return accepted.error();
  const std::string path = "tables/requests/" + text_at(*accepted, "request");

  Progress progress(server.terminal(), "Starting " + job,
                    "The job continues on the server. To follow it, run: firn table show " + table);
  Outage outage(server);  // The job outlives a restart of the server or an election.
  std::string logged;
  auto next_log = PollClock::now() + 1s;
  for (auto pause = 20ms;; pause = std::min(pause * 3 / 2, 500ms)) {
    std::this_thread::sleep_for(pause);
    const auto state = server.call("GET", path, {});
    if (state && state->contains("result")) return state->at("result").as_object();
    if (outage.gives_up(state)) {
      return client_error(Errc::io_error, state.error().message + "; the job may continue: see firn table show");
    }
    if (state) progress.update(table_activity(job, *state));
    const std::string line = state ? describe_state(*state) : "Waiting for the server";
    if (line == logged || PollClock::now() < next_log) continue;
    progress.log(line);
    logged = line;
    next_log = PollClock::now() + kLogInterval;
  }
}

extern const Command kTableCompact{
    .name = "table compact",
    .summary = "Merge a table's small files, sort it, and apply its deletes.",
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

extern const Command kTableUndoExpiry{
    .name = "table undo-expiry",
    .summary = "Bring back expired snapshots, with their files from the trash.",
    .options = kUndoExpiryOptions,
    .request = undo_expiry,
    .render = render_job,
    .details = "The current snapshot and all later commits stay. The table's policy must not have expiry on."};

extern const Command kTableRetain{.name = "table retain",
                                  .summary = "Remove the rows that are older than the table's policy allows.",
                                  .options = kRetainOptions,
                                  .request = retain,
                                  .render = render_job,
                                  .details =
                                      "Set the age with `firn table policy TABLE --retain-rows`. The space returns "
                                      "when the earlier snapshots expire."};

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
