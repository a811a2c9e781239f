// `firn table list`, `show` and `history`.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "commands/table.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using Json = boost::json::object;

constexpr Option kTableListOptions[]{
    {"WAREHOUSE", Option::Kind::text, "", "A warehouse or a catalog. Default: all."},
};
constexpr Option kTableOptions[]{kTableArgument};

Result<Json> list(const Arguments& arguments, const Environment& environment) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  boost::json::array tables, errors;
  std::uint64_t now_ms = 0;
  for (std::string after;;) {
    const auto page = server->call("GET", "tables", {{"warehouse", arguments.text("WAREHOUSE")}, {"after", after}});
    if (!page) return page.error();
    for (const auto& row : page->at("tables").as_array()) tables.push_back(row);
    if (page->contains("error")) errors.push_back(page->at("error"));
    for (const auto& each : array_at(*page, "skipped")) errors.push_back(each);
    now_ms = std::max(now_ms, number_in(*page, "now_unix_ms"));
    after = text_at(*page, "next");
    if (after.empty()) break;
  }
  std::sort(tables.begin(), tables.end(), [](const boost::json::value& a, const boost::json::value& b) {
    return a.at("table").as_string() < b.at("table").as_string();
  });
  return Json{{"tables", std::move(tables)}, {"errors", std::move(errors)}, {"now_unix_ms", now_ms}};
}

std::string format_due(const Json& row, std::uint64_t now_ms) {
  const std::uint64_t due_ms = number_in(row, "due_unix_ms");
  if (due_ms == 0) return "-";
  return due_ms <= now_ms ? "now" : format_relative(due_ms, now_ms);
}

std::string format_next_job(const Json& row, std::uint64_t now_ms) {
  if (row.contains("waiting_for")) return "waiting";
  return row.contains("running_job") ? "running" : format_due(row, now_ms);
}

std::string format_list_result(const Json& row) {
  if (const std::string obstacle = text_at(row, "obstacle"); !obstacle.empty()) return obstacle;
  if (row.contains("waiting_for")) return "Waiting for " + text_at(row, "waiting_for") + ".";
  return text_at(object_at(row, "last"), "outcome");
}

Report render_table_list(const Json& result, const Arguments&) {
  const std::uint64_t now_ms = number_in(result, "now_unix_ms");
  Table table({"TABLE", "NEXT JOB", "LAST JOB", "RESULT"});
  for (const auto& value : array_at(result, "tables")) {
    const Json& row = value.as_object();
    const Json last = object_at(row, "last");
    const std::string when = format_relative(number_in(last, "finished_unix_ms"), now_ms);
    table.add({text_at(row, "table"), format_next_job(row, now_ms),
               last.empty() ? "-" : text_at(last, "job") + ", " + when, format_list_result(row)});
  }
  Report report{table.text()};
  for (const auto& problem : array_at(result, "errors")) {
    report.text += printable(problem.as_string()) + "\n";
    report.exit_code = ExitCode::failure;
  }
  return report;
}

Result<Json> show(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "tables/show", {{"table", arguments.text("TABLE")}});
}

std::string line(std::string_view label, const std::string& value) { return fmt::format("{:<14}{}\n", label, value); }

std::string format_layout(const Json& files) {
  std::string out;
  const Json overlap = object_at(files, "overlap");
  for (const auto& column : overlap) {
    out += line("Overlap", fmt::format("{:.1f} files of a partition for a value of {}",
                                       column.value().to_number<double>(), printable(column.key())));
  }
  if (const std::uint64_t appended = number_in(files, "appended_bytes"); appended != 0) {
    const double ratio = static_cast<double>(number_in(files, "rewritten_bytes")) / static_cast<double>(appended);
    out += line("Rewritten", fmt::format("{:.1f} bytes for each byte appended", ratio));
  }
  if (const std::uint64_t bytes = number_in(files, "history_bytes"); bytes != 0) {
    out += line("History", format_bytes(bytes) + " that only older snapshots need");
  }
  if (const std::uint64_t bytes = number_in(files, "outside_bytes"); bytes != 0) {
    out += line("Outside", format_bytes(bytes) + " outside the location. Cleanup frees them only in --extra-location.");
  }
  return out;
}

std::string format_advice(const Json& advice) {
  const std::string columns = text_at(advice, "cluster_by");
  std::string out = line("Advice", text_at(advice, "text") + (columns.empty() ? "" : " Best: --cluster-by " + columns));
  if (const boost::json::value* ratio = advice.if_contains("planned_ratio")) {
    out += line("", fmt::format("Scans plan {:.2f} times the bytes since the last sort.", ratio->to_number<double>()));
  }
  for (const auto& undone : array_at(advice, "undone")) {
    out += line("", "Clustering by " + printable(undone.as_string()) + " made scans read more, and was undone.");
  }
  return out;
}

std::string format_holds(const Json& files, std::uint64_t now_ms) {
  std::string out;
  for (const auto& value : array_at(files, "holds")) {
    const Json& hold = value.as_object();
    const std::string end = flag_in(hold, "open_ended")
                                ? "no time limit"
                                : "ends " + format_relative(number_in(hold, "until_unix_ms"), now_ms);
    out += line("Hold", fmt::format("{}, on {}, {}: waits for {}", text_at(hold, "cause"), text_at(hold, "covers"), end,
                                    text_at(hold, "waits_for")));
  }
  return out;
}

std::string format_backlog(const Json& files) {
  if (!files.contains("backlog_files")) return "";
  const std::uint64_t count = number_in(files, "backlog_files"), seconds = number_in(files, "backlog_seconds");
  if (count == 0) return line("Backlog", "none");
  const std::string time = seconds == 0 ? "speed not measured yet" : "about " + format_duration(seconds) + " to clear";
  return line("Backlog", fmt::format("{}, {}, {}", format_count(count, "file"),
                                     format_bytes(number_in(files, "backlog_bytes")), time));
}

std::string format_files(const Json& files) {
  if (!files.contains("data_files")) return line("Files", text_at(files, "reason") + text_at(files, "error"));
  const auto count = [&](std::string_view name) { return number_in(files, name); };
  std::string out =
      line("Data files", fmt::format("{} ({} small), {}, {}", count("data_files"), count("small_files"),
                                     format_bytes(count("data_bytes")), format_count(count("records"), "record")));
  out += line(
      "Delete files",
      fmt::format("{} position, {} equality, {}, {}", count("position_delete_files"), count("equality_delete_files"),
                  format_count(count("deletion_vectors"), "vector"), format_bytes(count("delete_bytes"))));
  out +=
      line("Partitions", std::to_string(count("partitions"))) + line("Manifests", std::to_string(count("manifests")));
  out += format_layout(files) + line("Compaction", text_at(files, "reason")) + format_backlog(files);
  const Json skipped = object_at(files, "skipped");
  for (const auto& member : skipped) {
    out += line("Skipped", format_count(number_in(skipped, member.key()), "file") + ": " + printable(member.key()));
  }
  return out;
}

std::string format_snapshot_count(const Json& table) {
  std::string out = std::to_string(number_in(table, "snapshots"));
  if (const std::uint64_t points = number_in(table, "restore_points"); points != 0) {
    out += ", with " + format_count(points, "restore point");
  }
  const std::uint64_t bytes = number_in(table, "metadata_file_bytes");
  return bytes == 0 ? out : fmt::format("{}, in a metadata file of {}", out, format_bytes(bytes));
}

std::string format_space(const Json& space) {
  if (!space.contains("live_bytes")) return space.empty() ? "" : line("Space", text_at(space, "error"));
  std::string parts;
  std::uint64_t total = 0;
  for (const auto& [field, label] : kSpaceLabels) {
    if (!space.contains(field)) continue;
    total += number_in(space, field);
    parts += line("", fmt::format("{:<16}{}", label, format_bytes(number_in(space, field))));
  }
  return line("Space", format_bytes(total)) + parts;
}

std::string format_running(const Json& running) {
  std::string out = flag_in(running, "manual") ? "requested " : "automatic ";
  out += running.contains("job") ? text_at(running, "job") : "job";
  if (const std::uint64_t node = number_in(running, "node"); node != 0) out += fmt::format(" on node {}", node);
  if (running.contains("waiting_for")) return line("Waiting", out + ", for " + text_at(running, "waiting_for"));
  const std::string progress = format_progress(running);
  return line("Running", progress.empty() ? out : out + ": " + progress);
}

std::string format_tiering(const Json& tiering, std::uint64_t now_ms) {
  const auto count = [&](std::string_view name) { return number_in(tiering, name); };
  return fmt::format("{} of {} in all snapshots, {} of {}, counted {}", count("tiered_files"),
                     format_count(count("data_files"), "data file"), format_bytes(count("tiered_bytes")),
                     format_bytes(count("data_bytes")), format_relative(count("scanned_unix_ms"), now_ms));
}

std::string format_row_retention(const Json& policy) {
  const std::string age = text_at(object_at(policy, "retain_rows"), "value");
  if (age.empty() || age == "off") return "";
  const std::string column = text_at(object_at(policy, "retain_by"), "value");
  const bool expires = text_at(object_at(policy, "expire"), "value") == "on";
  return line("Rows", fmt::format("kept for {}{}", age, column.empty() ? "" : " by " + column)) +
         line("", fmt::format("Their space returns only with snapshot expiry, which is {}.", expires ? "on" : "off")) +
         line("", "Tags, restore points, branches and the trash keep removed rows, so this is no erasure.");
}

Report render_table_show(const Json& result, const Arguments&) {
  const std::uint64_t now_ms = number_in(result, "now_unix_ms");
  std::string out = line("Table", text_at(result, "table"));
  if (result.contains("location")) {
    out += line("Location", text_at(result, "location"));
    out += line("Format", std::to_string(number_in(result, "format_version")));
    out += line("Snapshots", format_snapshot_count(result)) + format_space(object_at(result, "space"));
    out += format_files(object_at(result, "files")) + format_holds(object_at(result, "files"), now_ms);
    out += line("Trash", format_trash(object_at(result, "trash")));
  }
  if (const Json advice = object_at(result, "advice"); !advice.empty()) out += format_advice(advice);
  if (const Json tiering = object_at(result, "tiering"); !tiering.empty()) {
    out += line("In tiers", format_tiering(tiering, now_ms));
  }
  out += format_row_retention(object_at(result, "policy"));
  out += line("Guard", flag_in(result, "guard") ? "on" : "off");
  const Json running = object_at(result, "running");
  if (!running.empty()) out += format_running(running);
  if (const std::uint64_t check_ms = number_in(result, "check_unix_ms"); check_ms > now_ms) {
    out += line("Next check", format_relative(check_ms, now_ms));
  }
  Table jobs({"JOB", "DUE", "LAST RUN", "STATUS"});
  for (const auto& member : object_at(result, "jobs")) {
    const Json& job = member.value().as_object();
    const std::uint64_t last_ms = number_in(object_at(job, "last"), "finished_unix_ms");
    std::string due = format_due(job, now_ms);
    if (text_at(running, "job") == member.key()) due = running.contains("waiting_for") ? "waiting" : "running";
    jobs.add(
        {printable(member.key()), due, last_ms == 0 ? "-" : format_relative(last_ms, now_ms), text_at(job, "status")});
  }
  return {out + "\n" + jobs.text() + "\n" + format_policy(object_at(result, "policy"))};
}

Result<Json> history(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "tables/history", {{"table", arguments.text("TABLE")}});
}

Report render_history(const Json& result, const Arguments&) {
  Table table({"FINISHED (UTC)", "JOB", "STARTED BY", "DURATION", "OUTCOME", "REASON"}, {3});
  for (const auto& value : array_at(result, "history")) {
    const Json& run = value.as_object();
    const std::uint64_t finished_ms = number_in(run, "finished_unix_ms");
    const std::uint64_t duration_ms = finished_ms - std::min(finished_ms, number_in(run, "started_unix_ms"));
    table.add({fmt::format("{:%F %T}", fmt::gmtime(static_cast<std::time_t>(finished_ms / 1000))), text_at(run, "job"),
               flag_in(run, "manual") ? "request" : "policy",
               fmt::format("{:.1f} s", static_cast<double>(duration_ms) / 1000), text_at(run, "outcome"),
               text_at(run, "reason")});
  }
  return {table.text()};
}

}  // namespace

extern const Command kTableList{.name = "table list",
                                .summary = "List tables with their last and next maintenance.",
                                .options = kTableListOptions,
                                .request = list,
                                .render = render_table_list};

extern const Command kTableShow{.name = "table show",
                                .summary = "Show a table's files, policy and maintenance state.",
                                .options = kTableOptions,
                                .request = show,
                                .render = render_table_show};

extern const Command kTableHistory{
    .name = "table history",
    .summary = "Show a table's recent maintenance jobs.",
    .options = kTableOptions,
    .request = history,
    .render = render_history,
    .details = "Keeps the last 30 runs that changed the table, 5 that failed, and 3 requests that changed nothing."};

}  // namespace firn::cli
