// firn replace-drive and firn add-drive.
#include <fmt/format.h>

#include "command.h"
#include "commands/status.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using enum Option::Kind;

constexpr Option kReplaceOptions[]{
    {.name = "DRIVE",
     .kind = number,
     .help = "The drive number shown by 'firn status'.",
     .required = true,
     .min = 1,
     .max = UINT16_MAX},
    {"PATH", path, "", "The new directory on the server. Default: the drive's current directory."},
};

Result<boost::json::object> request_replace(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  if (!arguments.text("PATH").empty()) parameters.emplace_back("path", server_path(arguments.text("PATH")));
  return call(arguments, environment, "POST", fmt::format("drives/{}/take", arguments.number("DRIVE")),
              std::move(parameters));
}

Report render_replace(const boost::json::object& status, const Arguments& arguments) {
  const auto drive = arguments.number("DRIVE");
  std::string directory;
  for (const auto& each : array_at(status, "drives")) {
    if (number_at(each.as_object(), "drive") == drive) directory = text_at(each.as_object(), "path");
  }
  const std::string unknown = text_at(status, "why_unknown");
  const std::string degraded = unknown.empty() ? std::to_string(number_at(status, "objects_below_full_redundancy"))
                                               : "unknown (" + unknown + ")";
  std::string lines =
      fmt::format("Drive {} is now {}. Objects below full redundancy: {}.\nRun 'firn status' to follow the repair.\n",
                  drive, directory, degraded);
  if (const auto unreadable = unreadable_summary(status); !unreadable.empty())
    lines += "Objects: " + unreadable + ".\n";
  if (!arguments.text("PATH").empty()) lines += "Replace the old directory in --drives before you restart firnd.\n";
  return {lines};
}

constexpr Option kAddOptions[]{
    {.name = "PATH", .kind = path, .help = "An empty directory on the server.", .required = true}};

Result<boost::json::object> request_add(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "drives", {{"path", server_path(arguments.text("PATH"))}});
}

Report render_add(const boost::json::object& status, const Arguments& arguments) {
  return {
      fmt::format("Added {}. The cluster now has {}. Run 'firn status' to follow the rebalance.\n"
                  "Add this directory to --drives before you restart firnd.\n",
                  arguments.text("PATH"), format_count(array_at(status, "drives").size(), "drive"))};
}

}  // namespace

extern const Command kReplaceDrive{
    .name = "replace-drive",
    .summary = "Replace a failed drive with an empty one, or bring the drive back.",
    .options = kReplaceOptions,
    .request = request_replace,
    .render = render_replace,
    .details =
        "Repair then rebuilds the missing shards. In a cluster, send the command to the node that has the drive."};

extern const Command kAddDrive{
    .name = "add-drive",
    .summary = "Add a drive to a cluster node.",
    .options = kAddOptions,
    .request = request_add,
    .render = render_add,
    .details = "The drive is added to the node that receives the command. The cluster then rebalances."};

}  // namespace firn::cli
