// firn backup add, list and remove.
#include "commands/bucket_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <thread>
#include <utility>

#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

constexpr std::uint64_t kDaySeconds = 86'400;
constexpr std::chrono::milliseconds kBackupPoll{250};
constexpr std::chrono::seconds kBackupLogInterval{5};
/// Outlasts the election of a leader.
constexpr std::chrono::seconds kBackupFailureGrace{20};

constexpr Option kBackedUpBucket{"BUCKET", Kind::text, "", "The bucket at this Firn.", true};

constexpr Option kBackupAddArguments[]{
    kBackedUpBucket,
    {"--url", Kind::text, "URL", "The S3 endpoint of the other store.", true},
};
constexpr Option kBackupAddSettings[]{
    {"--keep", Kind::text, "DURATION", "How long a point stays, in whole days. The default is 30d."},
    {"--interval", Kind::text, "DURATION", "The time between two points of a busy bucket. The default is 5m."},
    {"--wait", Kind::flag, "", "Show the progress, and return when a point has all earlier changes."},
    {"--bandwidth", Kind::bytes, "BYTES", "Send at most so many bytes a second."},
    {"--kms-key", Kind::text, "KEY", "The other store's key for SSE-KMS objects. The default is its default key."},
    {"--replace", Kind::flag, "", "Change the target, or continue a backup that the target holds already."},
};
constexpr auto kBackupAddOptions = join_options(kBackupAddArguments, kBackupTargetOptions, kBackupAddSettings);
constexpr Option kBackupListArguments[]{{"BUCKET", Kind::text, "", "List all points of this bucket."}, kOtherBackupUrl};
constexpr auto kBackupListOptions = join_options(kBackupListArguments, kBackupTargetOptions);
constexpr Option kBackupRemoveOptions[]{kBackedUpBucket};

/// 0 if the option is not given. A bare number could be meant in any unit.
Result<std::uint64_t> duration_in(const Arguments& arguments, const char* name, std::uint64_t unit, const char* rule) {
  const std::string& text = arguments.text(name);
  if (text.empty()) return std::uint64_t{0};
  const std::uint64_t seconds = config::parse_duration(text).value_or(0);
  if (seconds == 0 || seconds % unit != 0 || text.back() <= '9') return usage(fmt::format("{} must be {}", name, rule));
  return seconds / unit;
}

std::string state_of_backup(const object& backup) {
  if (!text_at(backup, "last_error").empty()) return "failing";
  const auto compared = find_integer<std::uint64_t>(backup, "compared_objects");
  if (!compared) return number_in(backup, "skipped_objects") > 0 ? "incomplete" : "ok";
  return fmt::format("{}, {} done", flag_in(backup, "complete") ? "comparing" : "copying",
                     format_count(*compared, "object"));
}

Result<object> await_point(const AdminClient& server, const std::string& bucket) {
  Progress progress(server.terminal(), "Backing up", "The backup continues. `firn backup list` shows its progress.");
  Outage outage(server);
  auto logged = std::chrono::steady_clock::now(), healthy = logged;
  for (;; std::this_thread::sleep_for(kBackupPoll)) {
    const auto listed = server.call("GET", "bucket-backups", {});
    if (outage.gives_up(listed)) return listed.error();
    if (!listed) continue;
    object backup;
    for (const auto& each : array_at(*listed, "backups")) {
      if (text_at(each.as_object(), "bucket") == bucket) backup = each.as_object();
    }
    if (backup.empty()) return client_error(Errc::not_found, "the backup was removed");
    if (flag_in(backup, "settled")) return backup;
    const auto now = std::chrono::steady_clock::now();
    if (text_at(backup, "last_error").empty()) healthy = now;
    if (now - healthy > kBackupFailureGrace) {
      return client_error(Errc::io_error, "the backup is stored, but it fails: " + text_at(backup, "last_error"));
    }
    progress.update({"Backing up", number_in(backup, "compared_objects"), 0, "objects", "", false});
    if (now - logged < kBackupLogInterval) continue;
    progress.log(state_of_backup(backup));
    logged = now;
  }
}

Result<object> request_backup_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, backup_path(arguments));
  TRY_LET(const std::uint64_t keep_days, duration_in(arguments, "--keep", kDaySeconds, "whole days, such as 30d"));
  TRY_LET(const std::uint64_t interval, duration_in(arguments, "--interval", 1, "a duration, such as 5m"));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(object body, backup_target_body(arguments, environment));
  body["keep_days"] = keep_days;
  body["interval_seconds"] = interval;
  body["bandwidth"] = arguments.number("--bandwidth");
  body["kms_key"] = arguments.text("--kms-key");
  body["replace"] = arguments.flag("--replace");
  TRY_LET(object added, server.call("PUT", path, {}, boost::json::serialize(body)));
  if (arguments.flag("--wait")) {
    TRY_LET(added["backup"], await_point(server, arguments.text("BUCKET")));
  }
  return added;
}

std::string problems_of_backup(const object& backup) {
  std::string text;
  const auto add = [&](const char* field, std::string_view title) {
    const std::string problem = text_at(backup, field);
    if (!problem.empty()) text += fmt::format("{}: {}: {}\n", text_at(backup, "bucket"), title, problem);
  };
  add("last_error", "failing");
  add("first_skipped", "skipped");
  add("expiry_problem", "the target's expiry is wrong");
  add("points_error", "the target does not respond");
  return text;
}

Report render_backup_add(const object& result, const Arguments&) {
  std::string text;
  for (const auto& warning : array_at(result, "warnings")) text += "Warning: " + printable(warning.as_string()) + "\n";
  const object backup = object_at(result, "backup");
  if (backup.empty()) {
    return {text +
            fmt::format("Firn backs up {}. `firn backup list` shows the progress.\n", text_at(result, "bucket"))};
  }
  return {text + problems_of_backup(backup) +
              fmt::format("Firn backs up {}. The newest point is {}.\n", text_at(result, "bucket"),
                          text_at(backup, "newest_point")),
          number_in(backup, "skipped_objects") > 0 ? ExitCode::damage_found : ExitCode::success};
}

Result<object> request_bucket_backups(const Arguments& arguments, const Environment& environment) {
  const bool names_bucket = !arguments.text("BUCKET").empty();
  if (!names_bucket && !arguments.text("--url").empty()) return usage("--url needs the name of the bucket");
  TRY_LET(const object body, backup_target_body(arguments, environment));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  if (names_bucket) {
    TRY_LET(const std::string path, backup_path(arguments));
    return server.call("POST", path + "/points", {}, boost::json::serialize(body));
  }
  TRY_LET(object listed, server.call("GET", "bucket-backups", {}));
  for (auto& each : listed.at("backups").as_array()) {
    object& backup = each.as_object();
    const auto found = server.call("POST", "bucket-backups/" + text_at(backup, "bucket") + "/points", {});
    if (!found && found.code() != Errc::access_denied) backup["points_error"] = found.error().message;
    const boost::json::array points = found ? array_at(*found, "points") : boost::json::array();
    backup["oldest_point"] = points.empty() ? boost::json::value() : points.front().at("time");
  }
  return listed;
}

Report render_points(const object& result) {
  const auto points = array_at(result, "points");
  if (points.empty()) return {"The target has no point yet.\n"};
  Table table({"POINT", "STORED AT THE TARGET"});
  for (const auto& each : points) table.add({text_at(each.as_object(), "time"), text_at(each.as_object(), "stored")});
  return {table.text()};
}

Report render_bucket_backups(const object& result, const Arguments&) {
  if (result.contains("points")) return render_points(result);
  const auto backups = array_at(result, "backups");
  if (backups.empty()) return {"No bucket has a backup. Add one with `firn backup add`.\n"};
  Table table({"BUCKET", "TARGET", "KEEP", "OLDEST POINT", "NEWEST POINT", "LAG", "STATE"});
  std::string problems;
  for (const auto& each : backups) {
    const object& backup = each.as_object();
    const auto point = [&backup](const char* name) {
      return text_at(backup, name).empty() ? "-" : text_at(backup, name);
    };
    const std::uint64_t lag = number_in(backup, "lag_seconds");
    table.add({text_at(backup, "bucket"), text_at(backup, "url") + "/" + text_at(backup, "target_bucket"),
               fmt::format("{}d", number_in(backup, "keep_days")), point("oldest_point"), point("newest_point"),
               lag == 0 ? "none" : format_duration(lag), state_of_backup(backup)});
    problems += problems_of_backup(backup);
  }
  return {table.text() + problems};
}

Result<object> request_backup_remove(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, backup_path(arguments));
  return call(arguments, environment, "DELETE", path);
}

Report render_backup_remove(const object& result, const Arguments&) {
  return {fmt::format("Firn no longer backs up {}. The target keeps its newest point until you delete it there.\n",
                      text_at(result, "bucket"))};
}

}  // namespace

Result<std::string> backup_path(const Arguments& arguments) {
  const std::string& bucket = arguments.text("BUCKET");
  if (!objects::check_bucket_name(bucket)) return usage("BUCKET must be the name of a bucket");
  return "bucket-backups/" + bucket;
}

Result<object> backup_target_body(const Arguments& arguments, const Environment& environment) {
  if (arguments.text("--url").empty()) {
    for (const Option& option : kBackupTargetOptions) {
      const bool is_given = arguments.flag(option.name) || !arguments.text(option.name).empty();
      if (is_given) return usage(fmt::format("{} needs --url", option.name));
    }
    return object();
  }
  TRY_LET(object body, remote_store_body(arguments, environment, "the other store's credentials"));
  body["bucket"] = arguments.text("--bucket");
  return body;
}

std::string bucket_backups_line(const object& status) {
  if (!status.contains("bucket_backups")) return {};
  const auto backups = array_at(status, "bucket_backups");
  if (backups.empty()) return "          off for all buckets\n";
  std::uint64_t lag = 0, without_point = 0;
  for (const auto& each : backups) {
    lag = std::max(lag, number_in(each.as_object(), "lag_seconds"));
    without_point += text_at(each.as_object(), "newest_point").empty() ? 1 : 0;
  }
  const std::string state = without_point > 0 ? fmt::format("{} without a point yet", without_point)
                            : lag == 0        ? "up to date"
                                              : "at most " + format_duration(lag) + " behind";
  return fmt::format("          on for {}; {}\n", format_count(backups.size(), "bucket"), state);
}

extern const Command kBucketBackupAdd{
    .name = "backup add",
    .summary = "Back up a bucket and its catalog to another S3 store.",
    .options = kBackupAddOptions,
    .request = request_backup_add,
    .render = render_backup_add,
    .details =
        "Set FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY to the store's credentials, or enter them on the "
        "terminal. Its bucket must be empty. Repeat the command to change the settings, or to compare both sides now."};

extern const Command kBucketBackupList{.name = "backup list",
                                       .summary = "List the bucket backups, or the points of one.",
                                       .options = kBackupListOptions,
                                       .request = request_bucket_backups,
                                       .render = render_bucket_backups};

extern const Command kBucketBackupRemove{.name = "backup remove",
                                         .summary = "Stop backing up a bucket.",
                                         .options = kBackupRemoveOptions,
                                         .request = request_backup_remove,
                                         .render = render_backup_remove,
                                         .details = "The credentials are deleted. The target stays as it is."};

}  // namespace firn::cli
