#include <fmt/format.h>

#include <string>

#include "command.h"
#include "firn/base/time_formats.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kLifecycleOptions[]{{"BUCKET", Option::Kind::text, "", "The bucket whose rules are checked.", true}};

Result<boost::json::object> request_lifecycle(const Arguments& arguments, const Environment& environment) {
  const std::string& bucket = arguments.text("BUCKET");
  if (bucket.empty() || bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") != std::string::npos) {
    return client_error(Errc::invalid_argument, "'" + printable(bucket) + "' is not a bucket name.");
  }
  return call(arguments, environment, "GET", "lifecycle/" + bucket);
}

std::string format_due_time(std::uint64_t time_ms, std::uint64_t now_ms) {
  if (time_ms <= now_ms) return "now";
  const std::string text = readable_utc(static_cast<UnixMs>(time_ms));
  return text.substr(0, text.rfind(':'));
}

std::string describe_action(const boost::json::object& action) {
  const std::string name = text_at(action, "action");
  if (name == "expire_current") return "expire";
  if (name == "expire_noncurrent") return "expire noncurrent";
  if (name == "remove_marker") return "remove delete marker";
  if (name == "abort_upload") return "abort upload";
  return name == "transition" ? "move to " + text_at(action, "tier") : name;
}

std::string rule_table(const boost::json::object& result) {
  const std::uint64_t now_ms = number_in(result, "now_unix_ms");
  Table table({"RULE", "PREFIX", "ACTION", "COUNT", "SIZE", "DUE NOW", "FIRST (UTC)", "LAST (UTC)"}, {3, 4, 5});
  for (const auto& each : array_at(result, "rules")) {
    const auto& rule = each.as_object();
    const std::string id = text_at(rule, "id");
    const std::string prefix = text_at(rule, "prefix");
    const auto actions = array_at(rule, "actions");
    if (actions.empty()) {
      table.add({id, prefix, flag_in(rule, "enabled") ? "nothing pending" : "disabled", "-", "-", "-", "-", "-"});
    }
    for (const auto& row : actions) {
      const auto& action = row.as_object();
      table.add({id, prefix, describe_action(action), std::to_string(number_in(action, "count")),
                 format_bytes(number_in(action, "bytes")), std::to_string(number_in(action, "due_now")),
                 format_due_time(number_in(action, "first_unix_ms"), now_ms),
                 format_due_time(number_in(action, "last_unix_ms"), now_ms)});
    }
  }
  return table.text();
}

Report render_lifecycle(const boost::json::object& result, const Arguments&) {
  if (array_at(result, "rules").empty()) return {"Bucket " + text_at(result, "bucket") + " has no lifecycle rules.\n"};
  std::string text = rule_table(result) + "\n";
  const std::string examined = format_count(number_in(result, "examined_versions"), "version");
  text += flag_in(result, "sample")
              ? "This is a sample: only the first keys under each prefix were examined (" + examined + ").\n"
              : "Examined " + examined + ".\n";
  if (const std::uint64_t kept = number_in(result, "table_versions"); kept != 0) {
    text += "Not counted: " + format_count(kept, "version") + " that tables need.\n";
  }
  const auto scan = object_at(result, "scan");
  text += flag_in(scan, "running") ? fmt::format("Scanning existing objects: {} of {} versions.\n",
                                                 number_in(scan, "scanned_versions"), number_in(scan, "total_versions"))
                                   : "The scan of existing objects is complete.\n";
  if (flag_in(result, "paused")) text += "WARNING: Lifecycle is paused on this node, because its clock may be wrong.\n";
  for (const auto& note : array_at(result, "notes")) text += "Note: " + printable(note.as_string()) + "\n";
  for (const auto& warning : array_at(result, "warnings")) text += "WARNING: " + printable(warning.as_string()) + "\n";
  return {text};
}

}  // namespace

extern const Command kLifecycleCheck{
    .name = "lifecycle check",
    .summary = "Show what a bucket's lifecycle rules will do, and when.",
    .options = kLifecycleOptions,
    .request = request_lifecycle,
    .render = render_lifecycle,
    .details = "Also warns of missing tiers, and of tables that expiry could break. Reads at most 100,000 versions."};

}  // namespace firn::cli
