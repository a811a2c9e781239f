// The commands that describe one table.
#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "advice.h"
#include "backlog.h"
#include "commands/running_job.h"
#include "drops.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/restore_points.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/table_queue.h"
#include "job_kinds.h"
#include "run_control.h"
#include "site_duties.h"
#include "space.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;

json::value time_or_null(std::optional<UnixMs> time) { return time ? json::value(*time) : json::value(); }

json::value value_or_error(Result<json::object> described) {
  if (!described) return json::object{{"error", reason_of(described.error())}};
  return *std::move(described);
}

Task<json::object> describe_space(const TableJob& job, const Result<json::object>& files, SpaceState state) {
  // Listing more takes over a quarter of a second, and the console asks again and again.
  constexpr std::uint64_t kListedVersionsMax = 50'000;
  if (state.space.versions <= kListedVersionsMax) {
    if (!files) co_return files.error();
    CO_TRY_LET(state.space, co_await measure_table(job, *files));
    state.measured_ms = job.clock.now_unix_ms();
  }
  json::object described = to_json(state.space);
  described["measured_unix_ms"] = state.measured_ms;
  co_return described;
}

/// Adds the facts that need the table's metadata and files.
Task<> describe_contents(SchedulerContext& context, const OpenTable& table, const JobSettings& settings,
                         const SpaceState& known, json::object& out) {
  const TableMetadata& document = *table.version.metadata;
  out["uuid"] = document.uuid();
  out["location"] = document.location();
  out["metadata_location"] = table.version.metadata_location;
  out["format_version"] = document.format_version();
  out["updated_unix_ms"] = document.json().at("last-updated-ms");
  out["snapshots"] = document.history().snapshots.size();
  out["current_snapshot_id"] = nullptr;
  if (const auto current = document.current_snapshot_id()) out["current_snapshot_id"] = *current;
  RunControl control(context, nullptr);
  const TableJob job = reading_job(context, table, control);
  auto files = co_await describe_table_files(job, settings);
  out["space"] = value_or_error(co_await describe_space(job, files, known));
  if (table.row) out["metadata_file_bytes"] = table.version.metadata_bytes;
  out["restore_points"] = std::ranges::count_if(child(document.json(), "refs"), [](const auto& ref) {
    return is_restore_point(ref.key(), ref.value().as_object());
  });
  out["files"] = value_or_error(std::move(files));
  auto trash = co_await describe_trash(job);
  out["trash"] = value_or_error(std::move(trash));
  co_return Unit{};
}

/// Adds the time to clear the backlog to the result of `describe_files`.
Task<> describe_backlog(SchedulerContext& context, const TableKey& key, json::object& files) {
  if (!files.contains("backlog_files")) co_return Unit{};
  CO_TRY_LET(const auto stored, co_await read_record<BacklogRecord>(context.metadata, key.scope(), key.text()));
  const Backlog backlog{files.at("backlog_files").to_number<std::uint64_t>(),
                        files.at("backlog_bytes").to_number<std::uint64_t>()};
  const auto time = time_to_clear(stored.value_or(BacklogRecord()), backlog);
  files["backlog_seconds"] = time ? json::value(time->count()) : json::value();
  co_return Unit{};
}

/// The inputs from which the state of each job follows.
struct Outlook {
  Policy policy;
  std::string obstacle;
  std::optional<UnixMs> check_ms;  ///< When a queued table is checked.
  bool automatic = true;
  TableDuties site;
  std::optional<JobProgress> running;  ///< Set while the table is claimed. The stored schedule is then out of date.
};

std::string job_status(const JobKind& kind, const JobSchedule& job, const Outlook& outlook) {
  if (const auto& running = outlook.running; running && running->job == kind.id) {
    return running->waiting_for.empty() ? "Running." : fmt::format("Waiting for {}.", running->waiting_for);
  }
  if (!outlook.obstacle.empty()) return outlook.obstacle;
  if (const std::string_view pause = outlook.site.pause_reason(kind); !pause.empty()) return std::string(pause);
  const bool enabled = kind.enabled_by == nullptr || is_on(outlook.policy.*kind.enabled_by);
  if (!enabled && job.due_ms && kind.id == JobId::expire)
    return "Off in the policy. The next run only finishes an earlier expiry, or removes old metadata files.";
  if (!enabled) return "Off in the policy.";
  if (!outlook.automatic) return "Automatic jobs are off on this node (table-maintenance is manual).";
  if (job.failures > 0 && job.last) {
    return fmt::format("Backing off after {} failed runs. {}", job.failures, job.last->reason);
  }
  if (outlook.check_ms && kind.id == JobId::compact) return "The table has changed and is queued for a check.";
  if (job.last) return job.last->reason;
  if (outlook.running && kind.id == JobId::compact) return "The table is being checked.";
  return job.due_ms ? "Waiting for its first run." : "Nothing is due.";
}

json::object describe_jobs(TableSchedule& schedule, const Outlook& outlook) {
  json::object jobs;
  for (const JobKind& kind : job_kinds()) {
    if (kind.id == JobId::restore_trash) continue;
    const JobSchedule& job = schedule.of(kind.id);
    json::object row{{"status", job_status(kind, job, outlook)}, {"failures", job.failures}, {"last", nullptr}};
    const bool may_run = outlook.obstacle.empty() && outlook.site.pause_reason(kind).empty();
    row["due_unix_ms"] = time_or_null(may_run ? job.due_ms : std::nullopt);
    if (job.last) row["last"] = to_json(*job.last);
    jobs[kind.name] = std::move(row);
  }
  return jobs;
}

}  // namespace

Task<json::object> TableCommands::show(std::string table) {
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  const BucketId scope = found.key.scope();
  const std::string key = found.key.text();
  // The schedule and the policy are worth showing even if the table cannot be loaded.
  const std::optional<metadata::EntryFence> no_fence;
  const auto open = co_await open_table(context_, found.key, no_fence);
  CO_TRY_LET(const PolicyLevels levels, co_await read_policies(context_, found.key, found.row, metadata_or_null(open)));
  Outlook outlook{.policy = levels.effective(), .automatic = context_.options.automatic};
  json::object out{{"table", found.name}, {"guard", found.row && !found.row->guard_off}};
  if (found.row) out["fully_pinned"] = found.row->fully_pinned;

  // In the order in which a check passes through them, so that a check in progress shows in at least one.
  CO_TRY_LET(const auto queued, co_await read_entry(context_.metadata, scope, metadata::kTableQueuedKind, key));
  if (queued) outlook.check_ms = split_timed_key(queued->value).first + context_.options.delay.count();
  CO_TRY_LET(auto running, co_await find_running_job(context_, scope, key));
  if (running) outlook.running = running->progress;
  CO_TRY_LET(auto stored, co_await read_record<TableSchedule>(context_.metadata, scope, key));
  TableSchedule schedule = std::move(stored).value_or(TableSchedule());
  if (open) {
    const TableMetadata& document = *open->version.metadata;
    apply_chosen_columns(outlook.policy, schedule, document);
    CO_TRY_LET(outlook.obstacle, co_await find_obstacle(context_, *open, true));
    CO_TRY_LET(const auto duties, co_await metadata::read_duties(context_.metadata, open->bucket.id));
    outlook.site = {open->bucket.id, duties, found.key.is_remote(), context_.is_braked(true)};
    if (!duties.writes) outlook.obstacle = kReplicaObstacle;
    JobSettings settings{.policy = outlook.policy, .worker = context_.options.worker};
    settings.read_holds = [&] { return read_hold_record(context_.metadata, scope, key); };
    CO_TRY(co_await describe_contents(context_, *open, settings, schedule.space, out));
    CO_TRY(co_await describe_backlog(context_, found.key, out.at("files").as_object()));
    const json::value* partitions = find_member(child(out, "files"), "partitions");
    if (partitions) schedule.partitions = partitions->to_number<std::uint64_t>();
    CO_TRY_LET(const Advice advice, co_await read_advice(context_, found.key, document, outlook.policy, schedule));
    if (advice.scans > 0) out["advice"] = to_json(advice);
  } else {
    outlook.obstacle = reason_of(open.error());
  }
  if (outlook.obstacle.empty() && schedule.failures > 0) outlook.obstacle = "Backing off. " + schedule.obstacle;

  out["policy"] = levels.describe();
  out["obstacle"] = outlook.obstacle.empty() ? json::value() : json::value(outlook.obstacle);
  out["automatic"] = outlook.automatic;
  out["check_unix_ms"] = time_or_null(outlook.check_ms);
  out["jobs"] = describe_jobs(schedule, outlook);
  if (const TieringState& tiering = schedule.tiering; tiering.scanned_ms != 0) {
    out["tiering"] = {{"data_files", tiering.data.files},
                      {"data_bytes", tiering.data.bytes},
                      {"tiered_files", tiering.tiered.files},
                      {"tiered_bytes", tiering.tiered.bytes},
                      {"scanned_unix_ms", tiering.scanned_ms}};
  }
  out["running"] = running ? json::value(std::move(running->description)) : json::value();
  out["now_unix_ms"] = context_.now();
  co_return out;
}

Task<json::object> TableCommands::trash(std::string table, bool checks_undrop) {
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  const std::optional<metadata::EntryFence> no_fence;
  CO_TRY_LET(const OpenTable open, co_await open_table(context_, found.key, no_fence));
  RunControl control(context_, nullptr);
  const TableJob job = reading_job(context_, open, control);
  CO_TRY_LET(json::object described, co_await describe_trash(job));
  described["table"] = found.name;
  if (checks_undrop && found.row) {
    const auto obstacle = co_await foresee_undrop(context_, *found.row, job);
    if (obstacle.code() != Errc::unprocessable) CO_TRY(obstacle);
    if (obstacle) described["can_undrop"] = !obstacle->has_value();
    if (obstacle && *obstacle) described["undrop_obstacle"] = **obstacle;
  }
  co_return described;
}

Task<json::object> TableCommands::history(std::string table) {
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  CO_TRY_LET(auto stored, co_await read_record<TableHistory>(context_.metadata, found.key.scope(), found.key.text()));
  const TableHistory history = std::move(stored).value_or(TableHistory());
  json::array rows;
  for (const JobRecord& record : history.records) rows.push_back(to_json(record));
  co_return json::object{{"table", found.name}, {"history", std::move(rows)}};
}

}  // namespace firn::iceberg
