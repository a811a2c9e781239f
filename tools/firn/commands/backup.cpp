// firn metadata backup and firn metadata restore.
#include <fmt/format.h>

#include "access.h"
#include "command.h"
#include "firn/base/try.h"
#include "firn/node/offline/restore.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using enum Option::Kind;

constexpr Option kBackupOptions[]{
    {.name = "FILE", .kind = path, .help = "A path on the server. The file must not exist.", .required = true}};

Result<boost::json::object> request_backup(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const std::string title = "Backing up the metadata";
  Progress progress(server.terminal(), title,
                    "The backup continues on the server. The file is incomplete until the backup has ended.");
  auto written = run_job(server, {"backup", {{"file", server_path(arguments.text("FILE"))}}},
                         [&](const boost::json::object& now) { progress.update(activity_of(title, now)); });
  if (written || !written.error().message.starts_with("not_found: open")) return written;
  return followed_by(written.error(), "The path is on the server, and its directory must exist.");
}

Report render_backup(const boost::json::object& backup, const Arguments&) {
  return {fmt::format("Wrote {} ({}).\n", text_at(backup, "file"), format_bytes(number_at(backup, "bytes")))};
}

constexpr Option kRestoreOptions[]{
    {.name = "FILE", .kind = path, .help = "A file written by 'firn metadata backup'.", .required = true},
    {.name = "--node",
     .kind = number,
     .placeholder = "NUMBER",
     .help = "Cluster only: the node that owns the drives. Required if they are all empty.",
     .max = UINT32_MAX},
    {.name = "--metadata-groups",
     .kind = number,
     .placeholder = "COUNT",
     .help = "Cluster only: raise the number of metadata groups. Start all nodes with the same number.",
     .min = 1,
     .max = config::kMetadataGroupsMax},
};

Result<boost::json::object> request_restore(const Arguments& arguments, const Environment& environment) {
  const auto settings = offline_config(access_flags(arguments), environment);
  if (!settings) return settings.error();
  const NodeId node{static_cast<std::uint32_t>(arguments.number("--node"))};
  const auto groups = static_cast<std::uint16_t>(std::max<std::uint64_t>(1, arguments.number("--metadata-groups")));
  const Progress progress(detect_terminal(arguments, environment), "Restoring the metadata",
                          "The restore has stopped. Move `meta` away on each drive, and repeat the command.");
  const auto restored =
      server::restore_metadata(settings->drives, arguments.text("FILE"), {.node = node, .metadata_groups = groups});
  if (!restored) return restored.error();
  return boost::json::object{{"cluster", to_string(restored->cluster)},
                             {"erasure", config::to_string(restored->shape)},
                             {"drives", restored->drives},
                             {"drives_without_data", restored->formatted},
                             {"node", restored->node.value}};
}

Report render_restore(const boost::json::object& restored, const Arguments&) {
  std::string lines = fmt::format("Restored the metadata of cluster {} to {}.\n", text_at(restored, "cluster"),
                                  format_count(number_at(restored, "drives"), "drive"));
  if (const auto empty = number_at(restored, "drives_without_data"); empty > 0) {
    lines += fmt::format("Formatted {}. Repair rebuilds the missing data if enough shards remain on other drives.\n",
                         format_count(empty, "empty drive"));
  }
  if (const auto node = number_at(restored, "node"); node > 0) {
    lines +=
        fmt::format("Start node {} now. The other nodes must have no metadata, and copy it from this node.\n", node);
  }
  lines += "All temporary credentials have ended. Repeat any revocation of users or keys made after the backup.\n";
  return {lines + "After firnd has started, run 'firn verify' to list the objects whose data is missing.\n"};
}

}  // namespace

extern const Command kBackup{.name = "metadata backup",
                             .summary = "Write a snapshot of the metadata to a new file on the server.",
                             .options = kBackupOptions,
                             .request = request_backup,
                             .render = render_backup};

extern const Command kRestore{
    .name = "metadata restore",
    .summary = "Offline: restore the metadata from a backup.",
    .options = kRestoreOptions,
    .request = request_restore,
    .render = render_restore,
    .details =
        "Stop firnd first, and specify all drives of one node with --drives, --data or --config. The drives must "
        "not contain metadata."};

}  // namespace firn::cli
