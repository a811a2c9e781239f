// `firn table repair-times`.
#include "commands/table.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kRepairTimesOptions[]{
    {"TARGET", Option::Kind::text, "", "A table, a namespace or a warehouse of the built-in catalog.", true},
    {"--dry-run", Option::Kind::flag, "", "Only list the tables that have times in the future."},
};

Result<boost::json::object> request_repair_times(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "tables/repair-times",
              {{"target", arguments.text("TARGET")}, {"dry_run", arguments.flag("--dry-run") ? "true" : "false"}});
}

Report render_repair_times(const boost::json::object& result, const Arguments&) {
  Report report;
  for (const auto& table : array_at(result, "tables")) {
    report.text += (flag_in(result, "dry_run") ? "Would repair " : "Repaired ") + printable(table.as_string()) + ".\n";
  }
  for (const auto& problem : array_at(result, "errors")) {
    report.text += printable(problem.as_string()) + "\n";
    report.exit_code = ExitCode::failure;
  }
  if (report.text.empty()) report.text = "No table has a time in the future.\n";
  return report;
}

}  // namespace

extern const Command kTableRepairTimes{
    .name = "table repair-times",
    .summary = "Move the times that a wrong clock left in the future to the present.",
    .options = kRepairTimesOptions,
    .request = request_repair_times,
    .render = render_repair_times,
    .details =
        "If a commit to main was misdated, time travel to before the repair fails from then on. Snapshot ids still "
        "work."};

}  // namespace firn::cli
