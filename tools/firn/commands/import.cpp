#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "import_run.h"
#include "json_fields.h"
#include "peers.h"
#include "progress.h"
#include "remote_credentials.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

constexpr Option kImportOptions[]{
    {"--url", Kind::text, "URL", "The S3 endpoint of the source."},
    {"--bucket", Kind::texts, "BUCKET", "Import only these buckets. The default is all."},
    {"--refresh", Kind::flag, "", "Also update the tags and locks of versions that were copied earlier."},
    {"--final", Kind::flag, "", "Cut over each bucket that is equal: enable its lifecycle rules, and end its import."},
    {"--force", Kind::flag, "", "With --final, also cut over buckets that differ."},
    {"--bandwidth", Kind::bytes, "BYTES", "Read at most so many bytes per second, such as 50MiB."},
    {"--transfers", Kind::number, "N", "Copy so many keys at once. The default is 16 large to 128 small ones.", false,
     1, 128},
    {"--timeout", Kind::number, "SECONDS", "How long a request may stall. The default is 30.", false, 1, 300},
    {"--region", Kind::text, "REGION", "The region of the endpoint. The default is us-east-1."},
    remote_ca_option("--source-ca-file", "Trust only these PEM certificates for the source."),
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
    {"--credentials-file", Kind::existing_file, "FILE", "Read the variables from this file's NAME=VALUE lines."},
    {"--accept-etag-mismatch", Kind::flag, "", "For a source whose ETags are not MD5 digests of the objects."},
    {"--status", Kind::flag, "", "Show the progress or the report of the last import."},
    {"--cancel", Kind::flag, "", "Stop the running import."},
};

Result<object> start_body(const Arguments& arguments, const Environment& environment) {
  TRY_LET(object body, remote_store_body(arguments, environment, "the source's credentials"));
  const auto& buckets = arguments.list("--bucket");
  body["bytes_per_second"] = arguments.number("--bandwidth");
  body["transfers"] = arguments.number("--transfers");
  body["timeout_seconds"] = arguments.number("--timeout");
  body["refresh"] = arguments.flag("--refresh");
  body["accept_etag_mismatch"] = arguments.flag("--accept-etag-mismatch");
  body["final"] = arguments.flag("--final");
  body["force"] = arguments.flag("--force");
  body["buckets"] = boost::json::array(buckets.begin(), buckets.end());
  return body;
}

std::string import_progress(const object& status) {
  const auto buckets = array_at(status, "buckets");
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    const object& bucket = buckets[i].as_object();
    const std::string state = text_at(bucket, "state");
    const std::string where =
        fmt::format("{} {} (bucket {} of {})", state, text_at(bucket, "name"), i + 1, buckets.size());
    if (state == "comparing") {
      return fmt::format("{}: {} of {}", where, number_in(bucket, "compared_versions"),
                         format_count(number_in(bucket, "listed_versions"), "version"));
    }
    if (state != "copying") continue;
    return fmt::format("{}: {} checked, {} copied, {}, {} removed, {} failed", where,
                       format_count(number_in(bucket, "listed_versions"), "version"),
                       number_in(bucket, "copied_versions"), format_bytes(number_in(bucket, "copied_bytes")),
                       number_in(bucket, "removed_versions"), number_in(bucket, "failures"));
  }
  return "checking the buckets";
}

/// The source is listed while it is copied, so only the comparison has a total.
Activity import_activity(const object& status) {
  const auto buckets = array_at(status, "buckets");
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    const object& bucket = buckets[i].as_object();
    const std::string state = text_at(bucket, "state");
    const std::string where = fmt::format("{} ({} of {})", text_at(bucket, "name"), i + 1, buckets.size());
    if (state == "comparing") {
      return {"Comparing " + where, number_in(bucket, "compared_versions"), number_in(bucket, "listed_versions"),
              "versions"};
    }
    if (state != "copying") continue;
    return {"Copying " + where, number_in(bucket, "copied_bytes"), 0, "bytes",
            fmt::format("{} copied, {} failed", format_count(number_in(bucket, "copied_versions"), "version"),
                        number_in(bucket, "failures"))};
  }
  return {"Checking the buckets"};
}

constexpr ImportRun kImportRun{"imports",       "import",       "Importing", "firn import --cancel",
                               import_activity, import_progress};

Result<object> request_import(const Arguments& arguments, const Environment& environment) {
  const bool shows = arguments.flag("--status"), cancels = arguments.flag("--cancel");
  const bool starts = !arguments.text("--url").empty();
  if (int{shows} + int{cancels} + int{starts} != 1) return usage("give exactly one of --url, --status and --cancel");
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  if (!starts) return show_or_cancel_run(endpoint, kImportRun, cancels);
  TRY_LET(const object body, start_body(arguments, environment));
  return start_and_follow_run(endpoint, kImportRun, "imports", body);
}

/// Rounded up, because an operator plans a downtime with it.
std::string format_estimate(std::uint64_t ms) {
  const std::uint64_t seconds = (ms + 999) / 1000, minutes = (seconds + 59) / 60;
  if (seconds < 120) return format_count(seconds, "second");
  return minutes < 600 ? format_count(minutes, "minute") : format_count((minutes + 59) / 60, "hour");
}

/// Without --refresh, the run has not seen how fast the source serves tags under load.
std::string final_run_estimate(const object& result) {
  if (!result.contains("final_run_ms")) return {};
  const auto duration = [&result](const char* name) { return format_estimate(number_in(result, name)); };
  return fmt::format("Estimated time for --final: {}, or {}{} with --refresh, plus the time to copy new changes.\n",
                     duration("final_run_ms"), flag_in(result, "refresh_measured") ? "" : "at least ",
                     duration("final_refresh_run_ms"));
}

Report render_import(const object& result, const Arguments& arguments) {
  const std::string state = text_at(result, "state");
  if (state == "none") {
    const object elsewhere = object_at(result, "other_node");
    return {"No import has run on this node since it started.\n" +
            (elsewhere.empty() ? "" : describe_elsewhere(elsewhere) + "\n")};
  }
  Table table({"BUCKET", "STATE", "VERSIONS", "COPIED", "BYTES", "UPDATED", "REMOVED", "FAILED", "DIFFERENT"},
              {2, 3, 4, 5, 6, 7, 8});
  std::uint64_t failures = 0, differences = 0;
  bool has_earlier = false;
  for (const auto& each : array_at(result, "buckets")) {
    const object& bucket = each.as_object();
    const auto count = [&bucket](const char* name) { return std::to_string(number_in(bucket, name)); };
    std::string bucket_state = text_at(bucket, "state");
    std::ranges::replace(bucket_state, '_', ' ');
    table.add({text_at(bucket, "name"), bucket_state, count("listed_versions"), count("copied_versions"),
               format_bytes(number_in(bucket, "copied_bytes")), count("updated_versions"), count("removed_versions"),
               count("failures"), count("differences")});
    failures += number_in(bucket, "failures");
    differences += number_in(bucket, "differences");
    const std::uint64_t attempted = number_in(bucket, "copied_versions") + number_in(bucket, "failures");
    has_earlier = has_earlier || number_in(bucket, "listed_versions") > attempted;
  }
  std::string text = table.text() + format_findings(result, failures, differences) + "\n";
  if (state == "running") return {text + "The import from " + text_at(result, "url") + " is running.\n"};
  if (state != "finished") {
    return {text + "The import stopped: " + text_at(result, "error") + "\n",
            arguments.flag("--cancel") ? ExitCode::success : ExitCode::failure};
  }
  text += final_run_estimate(result);
  if (has_earlier && !flag_in(result, "refresh")) {
    text += "The tags and locks of versions from earlier runs were not compared. --refresh updates them.\n";
  }
  if (failures + differences == 0) return {text + "No differences found. Version ids at Firn are Firn's own.\n"};
  return {fmt::format("{}{} and {} found.\n", text, format_count(failures, "failure"),
                      format_count(differences, "difference")),
          arguments.flag("--cancel") ? ExitCode::success : ExitCode::damage_found};
}

}  // namespace

extern const Command kImport{
    .name = "import",
    .summary = "Copy buckets from MinIO or another S3 store, with versions and settings.",
    .options = kImportOptions,
    .request = request_import,
    .render = render_import,
    .details =
        "Set FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY to the source's credentials, or enter them on the "
        "terminal. The server copies, and continues if this command is interrupted. Repeat the command to copy what "
        "has changed. After the clients have stopped writing to the source, run it once more with --final. Versions "
        "keep their order, times and ETags, and get new version ids. Exits with 3 if the two sides differ."};

}  // namespace firn::cli
