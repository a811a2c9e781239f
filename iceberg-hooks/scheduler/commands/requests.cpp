// Requests for jobs, and their results.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "commands/retain_rows.h"
#include "commands/running_job.h"
#include "firn/base/invariant.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/table_queue.h"
#include "job_kinds.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;

/// The end of a request's id.
constexpr std::size_t kRandomDigits = 16;

Result<> set_option(JobRequest& request, const JobKind& kind, const std::string& name, const std::string& text) {
  if (name == "dry_run") {
    TRY_LET(request.dry_run, parse_switch(name, text));
  } else if (name == "older_than" && kind.older_than != nullptr) {
    TRY_LET(request.options.*kind.older_than, parse_seconds(name, text));
  } else if (name == "retain_last" && kind.id == JobId::expire) {
    TRY_LET(request.options.expire_retain_last, parse_count(name, text));
  } else if (name == "max_snapshots" && kind.id == JobId::expire) {
    TRY(change_policy(request.options, "expire_max_snapshots", text));
  } else if (name == "since" && request.undo_seconds) {
    TRY_LET(request.undo_seconds, parse_seconds(name, text));
  } else if (name == "exclusive_location" && kind.id == JobId::orphans) {
    TRY_LET(request.options.exclusive_location, parse_switch(name, text));
  } else if (name == "method" && kind.id == JobId::compact) {
    request.rewrite = text == "rewrite";
    request.only_deletes = text == "deletes";
    if (text != "auto" && !request.rewrite && !request.only_deletes) {
      return client_error(Errc::invalid_argument, "method must be auto, rewrite or deletes.");
    }
  } else {
    return client_error(Errc::invalid_argument, fmt::format("{} has no option {}.", kind.name, name));
  }
  return {};
}

}  // namespace

Task<std::string> submit_request(SchedulerContext& context, BucketId scope, JobRequest request) {
  std::string id = request_id(metadata::group_of(scope), context.now(), random_text("0123456789abcdef", kRandomDigits));
  metadata::ChangeEntries command{.scope = scope};
  command.changes.push_back(put_record(id, request));
  CO_TRY(co_await metadata::change_entries(context.metadata, std::move(command)));
  context.wake();
  co_return id;
}

Task<json::object> TableCommands::request_job(std::string_view job, std::string table, Settings options) {
  // It runs as a restore, because a node of release 0.3.0 cannot store the result of a job that it does not know.
  const bool undoes = job == "undo-expiry";
  const auto kind = std::ranges::find(job_kinds(), undoes ? "restore-trash" : job, &JobKind::name);
  CO_TRY(FIRN_INVARIANT(kind != job_kinds().end()));
  if (kind->id == JobId::retain) CO_TRY(check_retention_level(context_));
  JobRequest request{.job = kind->id, .node = context_.options.node};
  if (undoes) request.undo_seconds = 0;
  // Without an age, the request empties the whole trash.
  if (kind->id == JobId::empty_trash) request.options.trash_retention = 0;
  for (const auto& [name, text] : options) CO_TRY(set_option(request, *kind, name, text));
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  request.table = found.key.text();
  request.name = found.name;

  CO_TRY_LET(const std::string id, co_await submit_request(context_, found.key.scope(), std::move(request)));
  co_return json::object{{"request", id}, {"state", "queued"}};
}

Task<json::object> TableCommands::find_request(std::string id) {
  const Error unknown = client_error(Errc::no_such_key, "There is no such request. Results are kept for an hour.");
  metadata::GroupId group{metadata::kGroupsMax};
  if (id.size() == 1 + metadata::kTimeKeyBytes + kRandomDigits)
    std::from_chars(id.data(), id.data() + 1, group.value, 16);
  if (group.value >= context_.metadata.groups()) co_return unknown;
  const BucketId scope = metadata::group_scope(group);

  // In this order, because one command replaces the request with its result.
  CO_TRY_LET(const auto request, co_await read_record<JobRequest>(context_.metadata, scope, id));
  if (request) {
    CO_TRY_LET(auto running, co_await find_running_job(context_, scope, request->claim_key(id)));
    json::object state;
    const bool started = running && running->request == id;
    if (started) state = std::move(running->description);
    state["request"] = id;
    state["table"] = request->name;
    state["state"] = started ? "running" : "queued";
    co_return state;
  }
  CO_TRY_LET(const auto stored, co_await read_record<RequestResult>(context_.metadata, scope, id));
  if (!stored) co_return unknown;
  json::object result{{"table", stored->name}};
  for (const auto& member : to_json(stored->record)) result[member.key()] = member.value();
  co_return json::object{{"request", id}, {"table", stored->name}, {"state", "done"}, {"result", std::move(result)}};
}

Task<std::optional<RunningJob>> find_running_job(SchedulerContext& context, BucketId scope, std::string claim_key) {
  CO_TRY_LET(const auto claim, co_await read_record<Claim>(context.metadata, scope, claim_key));
  if (!claim) co_return std::optional<RunningJob>();
  CO_TRY_LET(const auto heartbeat, co_await read_record<Heartbeat>(context.metadata, scope, claim->slot));
  RunningJob running{.request = claim->request};
  running.description["node"] = claim->node.value;
  running.description["manual"] = !claim->request.empty();
  if (heartbeat && heartbeat->claim_key == claim_key && heartbeat->progress.job) {
    const JobProgress& progress = running.progress = heartbeat->progress;
    if (!progress.waiting_for.empty()) running.description["waiting_for"] = progress.waiting_for;
    running.description["job"] = kind_of(*progress.job).name;
    running.description["progress"] =
        json::object{{"done", progress.done}, {"total", progress.total}, {"unit", progress.unit}};
  }
  co_return std::optional(std::move(running));
}

}  // namespace firn::iceberg
