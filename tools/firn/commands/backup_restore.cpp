// firn backup verify and restore.
#include <fmt/format.h>

#include <string>
#include <utility>

#include "commands/bucket_backup.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "import_run.h"
#include "json_fields.h"
#include "peers.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

constexpr Option kRestoredBucket{"BUCKET", Kind::text, "", "The name that the bucket had at Firn."};
constexpr Option kPointTime =
    limiting({"--at", Kind::text, "TIME", "Use the last point at or before this time. The default is the newest."});
constexpr Option kReadBandwidth{"--bandwidth", Kind::bytes, "BYTES", "Read at most so many bytes a second."};
constexpr Option kBackupRunOptions[]{
    {"--status", Kind::flag, "", "Show the progress or the report of the last run."},
    {"--cancel", Kind::flag, "", "Stop the running restore or verification."},
};

constexpr Option kVerifyOwnOptions[]{
    kRestoredBucket, kPointTime,      {"--deep", Kind::flag, "", "Also read every object, and compare its checksum."},
    kReadBandwidth,  kOtherBackupUrl,
};
constexpr Option kRestoreOwnOptions[]{
    kRestoredBucket,
    kPointTime,
    limiting({"--table", Kind::text, "NAMESPACE.TABLE", "Restore only this table or view."}),
    limiting(
        {"--as", Kind::text, "NAMESPACE.TABLE", "With --table: register it under this name, beside the original."}),
    limiting({"--prefix", Kind::text, "PREFIX", "Restore only the objects whose keys begin with this."}),
    {"--overwrite", Kind::flag, "", "Also replace the objects and tables that exist in another state."},
    kReadBandwidth,
    kOtherBackupUrl,
};
constexpr auto kBackupVerifyOptions = join_options(kVerifyOwnOptions, kBackupTargetOptions, kBackupRunOptions);
constexpr auto kBackupRestoreOptions = join_options(kRestoreOwnOptions, kBackupTargetOptions, kBackupRunOptions);

object counts_of_run(const object& status) {
  const auto buckets = array_at(status, "buckets");
  return buckets.empty() ? object() : buckets.front().as_object();
}

bool is_verification(const object& status) { return text_at(status, "kind") == "verify"; }

std::string backup_run_line(const object& status) {
  const object counts = counts_of_run(status);
  const std::string objects = format_count(number_in(counts, "listed_versions"), "object");
  const std::string tables = format_count(number_in(status, "tables"), "table");
  const std::string bytes = format_bytes(number_in(counts, "copied_bytes"));
  if (is_verification(status)) return fmt::format("{} and {} checked, {} read", objects, tables, bytes);
  return fmt::format("{} checked, {} copied ({}), {} registered", objects, number_in(counts, "copied_versions"), bytes,
                     tables);
}

Activity backup_run_activity(const object& status) {
  const object counts = counts_of_run(status);
  const std::string verb = is_verification(status) ? "Verifying" : "Restoring";
  if (text_at(counts, "state") == "tables") return {verb + " tables", number_in(status, "tables"), 0, "tables"};
  return {verb + " objects", number_in(counts, "listed_versions"), 0, "objects",
          format_bytes(number_in(counts, "copied_bytes"))};
}

constexpr ImportRun kBackupRun{
    "backup-run", "run", "Reading the backup", "firn backup restore --cancel", backup_run_activity, backup_run_line};

/// The seconds may be left out.
Result<std::string> point_time(std::string text) {
  constexpr std::size_t kMinutesEnd = std::string_view("2027-01-03T22:00").size();
  if (text.size() > kMinutesEnd && text[kMinutesEnd] != ':') text.insert(kMinutesEnd, ":00");
  if (const auto time = parse_rfc3339(text)) return rfc3339(*time);
  return usage("--at must be a time with a zone, such as 2027-01-03T22:00Z");
}

Result<object> request_backup_run(const Arguments& arguments, const Environment& environment, const char* action,
                                  const object& settings) {
  const bool shows = arguments.flag("--status"), cancels = arguments.flag("--cancel");
  const bool starts = !arguments.text("BUCKET").empty();
  if (int{shows} + int{cancels} + int{starts} != 1) return usage("give exactly one of BUCKET, --status and --cancel");
  if (!starts) {
    TRY_LET(const AdminClient endpoint, connect(arguments, environment));
    return show_or_cancel_run(endpoint, kBackupRun, cancels);
  }
  TRY_LET(const std::string path, backup_path(arguments));
  TRY_LET(object body, backup_target_body(arguments, environment));
  body.insert(settings.begin(), settings.end());
  body["bandwidth"] = arguments.number("--bandwidth");
  if (!arguments.text("--at").empty()) {
    TRY_LET(body["at"], point_time(arguments.text("--at")));
  }
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  return start_and_follow_run(endpoint, kBackupRun, path + "/" + action, body);
}

Result<object> request_backup_verify(const Arguments& arguments, const Environment& environment) {
  return request_backup_run(arguments, environment, "verify", {{"deep", arguments.flag("--deep")}});
}

Result<object> request_backup_restore(const Arguments& arguments, const Environment& environment) {
  return request_backup_run(arguments, environment, "restore",
                            {{"table", arguments.text("--table")},
                             {"as", arguments.text("--as")},
                             {"prefix", arguments.text("--prefix")},
                             {"overwrite", arguments.flag("--overwrite")}});
}

Report render_backup_run(const object& result, const Arguments& arguments) {
  const std::string state = text_at(result, "state");
  if (state == "none") {
    const object elsewhere = object_at(result, "other_node");
    return {"No restore or verification has run on this node since it started.\n" +
            (elsewhere.empty() ? "" : describe_elsewhere(elsewhere) + "\n")};
  }
  const object counts = counts_of_run(result);
  const std::uint64_t failures = number_in(counts, "failures"), differences = number_in(counts, "differences");
  const std::string findings = format_findings(result, failures, differences);
  std::string text = fmt::format("Point {} of {}: {}.\n{}{}", text_at(result, "point"), text_at(counts, "name"),
                                 backup_run_line(result), findings, findings.empty() ? "" : "\n");
  if (state == "running") return {text + "The run continues.\n"};
  const bool was_cancelled = arguments.flag("--cancel");
  if (state != "finished") {
    return {text + "The run stopped: " + text_at(result, "error") + "\n",
            was_cancelled ? ExitCode::success : ExitCode::failure};
  }
  if (failures + differences == 0) return {text + (is_verification(result) ? "The point is whole.\n" : "Restored.\n")};
  if (failures > 0) text += format_count(failures, "failure") + " found.\n";
  if (differences > 0) text += format_count(differences, "difference") + " kept. --overwrite replaces them.\n";
  return {text, was_cancelled ? ExitCode::success : ExitCode::damage_found};
}

}  // namespace

extern const Command kBucketBackupVerify{
    .name = "backup verify",
    .summary = "Check that a point of a bucket backup has all its objects and tables.",
    .options = kBackupVerifyOptions,
    .request = request_backup_verify,
    .render = render_backup_run,
    .details = "It reads only the target, and changes nothing. Exits with 3 if something is missing or has changed."};

extern const Command kBucketBackupRestore{
    .name = "backup restore",
    .summary = "Restore a bucket, a table or a prefix from a bucket backup.",
    .options = kBackupRestoreOptions,
    .request = request_backup_restore,
    .render = render_backup_run,
    .details =
        "With --url, it needs nothing but the target and its credentials. It adds what is missing, and deletes "
        "nothing. "
        "The server continues if this command is interrupted. After a restart, repeat the command. Exits with 3 if "
        "something was not restored."};

}  // namespace firn::cli
