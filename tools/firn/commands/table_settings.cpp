// `firn table policy`, `hold` and `guard`.
#include <fmt/format.h>

#include <span>

#include "commands/table.h"
#include "firn/base/time_formats.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"
#include "rest_table.h"
#include "text.h"

namespace firn::cli {
namespace {

using enum Option::Kind;

constexpr Option kPolicyOptions[]{
    {"TARGET", text, "", "A table, a namespace such as lake/db, a warehouse or a catalog.", true},
    {.name = "--managed",
     .kind = choice,
     .placeholder = "on|off|default",
     .help = "Expire snapshots after 5 days or beyond 1,000, and remove orphans. Without a value: on.",
     .implied = "on"},
    {"--compaction", choice, "on|off|default", "Compact automatically. Default: on."},
    {"--target-file-size", text, "BYTES", "Size of compacted files. Default: the table's property, or 256MiB."},
    {"--min-input-files", text, "COUNT", "Compact a partition that has this many small files or delete files."},
    {"--quiet-period", text, "DURATION", "Leave a partition alone for this long after position deletes or overwrites."},
    {"--writer-pause", text, "DURATION",
     "Compact behind a commit, or once writers have paused this long. Default: 4m."},
    {"--compaction-window", text, "HH:MM-HH:MM|off",
     "Compact automatically only at these times, in UTC. Default: off."},
    {"--cluster-by", text, "COLUMNS",
     "Order rows by up to 4 columns, such as a,b. auto follows the scans. Default: off."},
    {"--convert-deletes", choice, "on|off|default", "Turn equality deletes into position deletes. Default: on."},
    {"--expire", choice, "on|off|default", "Expire snapshots automatically. Each of the next three switches it on."},
    {"--expire-older-than", text, "DURATION", "Age of the snapshots to expire. Default: the table's property, or 5d."},
    {"--expire-retain-last", text, "COUNT", "Snapshots to keep on each branch. Default: the table's property, or 1."},
    {"--expire-max-snapshots", text, "COUNT|off", "Expire a branch's older snapshots before their age. Default: off."},
    {"--restore-points", choice, "on|off|default", "Keep one of those snapshots for each hour, as a tag. Default: on."},
    {"--daily-points", text, "COUNT|off", "Expiry keeps the table's state at the end of so many days. Default: off."},
    {"--monthly-points", text, "COUNT|off", "The same for the end of so many months. Default: off."},
    {"--orphans", choice, "on|off|default", "Remove orphan files automatically. The next setting switches it on."},
    {"--orphans-older-than", text, "DURATION", "Age of the orphans to remove, at least 1d. Default: 3d."},
    {"--exclusive-location", choice, "on|off|default",
     "A table's location holds nothing else, so any file there can be an orphan."},
    {"--extra-location", text, "URL|off", "For one table: a folder outside its location that expiry also covers."},
    {"--trash-retention", text, "DURATION", "Time after which files in the trash are deleted. Default: 7d."},
    {"--delete-versions", choice, "on|off|default",
     "In a versioned bucket, delete a file's old version with its copy in the trash. Default: off."},
    {"--cold-tier", text, "TIER|off", "Move old partitions of the current snapshot to this tier. Default: off."},
    {"--cold-after", text, "DURATION", "With --cold-tier: the time since the end of a partition's period."},
    {"--retain-rows", text, "DURATION|off",
     "For one table: remove the partitions that ended this long ago. Default: off."},
    {"--retain-by", text, "COLUMN",
     "The time column for --retain-rows. Default: the only one that partitions the table."},
    {"--force", flag, "", "Set --retain-rows. Without it, the command only shows which rows would be removed."},
};

Result<boost::json::object> policy(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  for (const Option& option : std::span(kPolicyOptions).subspan(1)) {
    if (option.kind != flag) add_parameter(parameters, arguments, option.name);
  }
  const std::string method = parameters.empty() ? "GET" : "POST";
  if (arguments.flag("--force") && !parameters.empty()) parameters.emplace_back("force", "true");
  parameters.emplace_back("target", arguments.text("TARGET"));
  return call(arguments, environment, method, "tables/policy", std::move(parameters));
}

std::string format_retention_preview(const boost::json::object& retention) {
  std::string out = text_at(retention, "reason") + "\n";
  const boost::json::array periods = array_at(retention, "periods");
  Table table({"PARTITIONS THAT ENDED", "FILES", "ROWS"}, {1, 2});
  for (const auto& value : periods) {
    const boost::json::object& period = value.as_object();
    const std::string end = readable_utc(period.at("end_unix_ms").to_number<UnixMs>());
    table.add({flag_in(period, "includes_earlier") ? end + " or earlier" : end,
               std::to_string(number_in(period, "files")), std::to_string(number_in(period, "rows"))});
  }
  if (!periods.empty()) out += table.text();
  const boost::json::object skipped = object_at(retention, "skipped");
  for (const auto& member : skipped) {
    out +=
        fmt::format("Keeps {}: {}\n", format_count(number_in(skipped, member.key()), "file"), printable(member.key()));
  }
  return out;
}

Report render_policy(const boost::json::object& result, const Arguments&) {
  const boost::json::object retention = object_at(result, "retention");
  const std::string settings = format_policy(object_at(result, "policy"));
  if (retention.empty()) return {settings + format_warnings(result)};
  const std::string preview = format_retention_preview(retention) + format_warnings(result);
  if (flag_in(retention, "applied")) return {settings + "\n" + preview};
  return {preview + "Nothing was changed. Add --force to set the policy.\n", ExitCode::failure};
}

constexpr Option kHoldOptions[]{
    kTableArgument,
    {"--for", text, "DURATION", "Time after which the hold ends by itself, at most 30d. Default: 1h."},
    {"--name", text, "NAME", "Tells apart the holds of several jobs. The same name renews or releases a hold."},
    {"--release", flag, "", "End the hold now."},
};

Result<boost::json::object> request_hold(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--for");
  const bool releases = arguments.flag("--release");
  if (releases && !parameters.empty())
    return client_error(Errc::invalid_argument, "--for and --release exclude each other");
  if (parameters.empty()) parameters.emplace_back("for", releases ? "0s" : "1h");
  add_parameter(parameters, arguments, "--name");
  parameters.emplace_back("table", arguments.text("TABLE"));
  return call(arguments, environment, "POST", "tables/hold", std::move(parameters));
}

Report render_hold(const boost::json::object& result, const Arguments&) {
  const std::string table = text_at(result, "table");
  if (flag_in(result, "held")) {
    const auto until = static_cast<UnixMs>(number_in(result, "until_unix_ms"));
    return {"No compaction of " + table + " commits until " + readable_utc(until) + ".\n"};
  }
  return {flag_in(result, "existed") ? "Released the hold on " + table + ".\n"
                                     : table + " has no hold of that name.\n"};
}

constexpr Option kGuardOptions[]{
    kOwnTableArgument,
    {"STATE", choice, "on|off", "With off, S3 can delete and overwrite the table's live files.", true},
};

Result<boost::json::object> guard(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "tables/guard",
              {{"table", arguments.text("TABLE")}, {"state", arguments.text("STATE")}});
}

Report render_guard(const boost::json::object& result, const Arguments& arguments) {
  return {"The guard of " + text_at(result, "table") + " is " + arguments.text("STATE") + ".\n"};
}

}  // namespace

extern const Command kTablePolicy{
    .name = "table policy",
    .summary = "Show or change the automatic maintenance of tables.",
    .options = kPolicyOptions,
    .request = policy,
    .render = render_policy,
    .details =
        "A table's own settings override those of its namespaces, and these override those of its warehouse or "
        "catalog. Name a nested namespace with a final dot: lake/outer.inner. The value default resets a setting."};

extern const Command kTableHold{.name = "table hold",
                                .summary = "Keep compaction away from a table while a job changes it.",
                                .options = kHoldOptions,
                                .request = request_hold,
                                .render = render_hold};

extern const Command kTableGuard{.name = "table guard",
                                 .summary = "Switch the protection of a table's live files on or off.",
                                 .options = kGuardOptions,
                                 .request = guard,
                                 .render = render_guard};

}  // namespace firn::cli
