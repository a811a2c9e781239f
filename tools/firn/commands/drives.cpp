// firn replace-drive and firn add-drive.
#include <fmt/format.h>

#include <algorithm>

#include "command.h"
#include "commands/await_data.h"
#include "commands/status.h"
#include "firn/base/refusal.h"
#include "firn/base/try.h"
#include "firn/metadata/map_record.h"
#include "json_fields.h"
#include "peers.h"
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
    kWait,
    kStallTimeout,
};

Result<boost::json::object> request_replace(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  if (!arguments.text("PATH").empty()) parameters.emplace_back("path", server_path(arguments.text("PATH")));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const auto drive = arguments.number("DRIVE");
  auto status = server.call("POST", fmt::format("drives/{}/take", drive), std::move(parameters));
  if (status.code() == Errc::invalid_request) {
    const std::string owner = describe_owner(server, drive);
    if (!owner.empty()) return followed_by(status.error(), owner);
  }
  if (!status || !arguments.flag("--wait")) return status;
  return await_data(server, arguments, {DataGoal::Kind::rebuilt, drive}, *std::move(status));
}

Report render_replace(const boost::json::object& status, const Arguments& arguments) {
  const auto drive = arguments.number("DRIVE");
  // After --wait the status may come from another node, which does not know the directory.
  const std::string directory = text_at(find_row(status, "drives", "drive", drive), "path");
  const bool for_metadata = flag_in(find_row(status, "drives", "drive", drive), "for_metadata");
  const char* const progress = for_metadata               ? "A copy of the metadata moves there."
                               : arguments.flag("--wait") ? "Its shards are rebuilt."
                                                          : "Run 'firn status' to follow the repair.";
  const std::string unknown = text_at(status, "why_unknown");
  const std::string degraded = unknown.empty() ? std::to_string(number_in(status, "objects_below_full_redundancy"))
                                               : "unknown (" + unknown + ")";
  std::string lines = fmt::format("Drive {} is now {}. Objects below full redundancy: {}.\n{}\n", drive,
                                  directory.empty() ? "replaced" : directory, degraded, progress);
  if (const auto unreadable = unreadable_summary(status); !unreadable.empty())
    lines += "Objects: " + unreadable + ".\n";
  if (!arguments.text("PATH").empty())
    lines += fmt::format("Replace the old directory in {} before you restart firnd.\n",
                         for_metadata ? "--metadata-drives" : "--drives");
  return {lines};
}

constexpr Option kDriveAddOptions[]{
    {.name = "PATH", .kind = path, .help = "An empty directory on the server.", .required = true},
    {.name = "--metadata", .help = "Use it for the node's metadata alone, as one of --metadata-drives."},
    kWait,
    kStallTimeout};

Result<boost::json::object> request_drive_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  AdminClient::Parameters parameters;
  parameters.emplace_back("path", server_path(arguments.text("PATH")));
  if (arguments.flag("--metadata")) {
    // An earlier release would ignore the parameter, and add a data drive.
    TRY_LET(const boost::json::object before, server.call("GET", "status", {}));
    if (number_in(object_at(before, "metadata"), "feature_level") < metadata::kLevelOfMetadataDrives) {
      return denial(metadata::kMetadataDrivesNeedLevel);
    }
    parameters.emplace_back("metadata", "1");
  }
  auto status = server.call("POST", "drives", std::move(parameters));
  if (!status || !arguments.flag("--wait")) return status;
  // The new drive has the highest number of this node. The status has no path for the drives of other nodes.
  std::uint64_t added = 0;
  for (const auto& drive : array_at(*status, "drives")) {
    if (!text_at(drive.as_object(), "path").empty()) added = std::max(added, number_in(drive.as_object(), "drive"));
  }
  return await_data(server, arguments, {DataGoal::Kind::balanced, added}, *std::move(status));
}

Report render_drive_add(const boost::json::object& status, const Arguments& arguments) {
  const auto is_new_metadata_drive = [path = server_path(arguments.text("PATH"))](const auto& drive) {
    return text_at(drive.as_object(), "path") == path && flag_in(drive.as_object(), "for_metadata");
  };
  if (arguments.flag("--metadata") || std::ranges::any_of(array_at(status, "drives"), is_new_metadata_drive)) {
    return {
        fmt::format("Added {}. A copy of the node's metadata moves there; 'firn status' shows its drives.\n"
                    "List this directory in --metadata-drives before you restart firnd.\n",
                    arguments.text("PATH"))};
  }
  return {fmt::format(
      "Added {}. The cluster now has {}. {}\n"
      "Add this directory to --drives before you restart firnd.\n",
      arguments.text("PATH"), format_count(array_at(status, "drives").size(), "drive"),
      arguments.flag("--wait") ? "The rebalance is finished." : "Run 'firn status' to follow the rebalance.")};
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
    .options = kDriveAddOptions,
    .request = request_drive_add,
    .render = render_drive_add,
    .details = "The drive is added to the node that receives the command. The cluster then rebalances."};

}  // namespace firn::cli
