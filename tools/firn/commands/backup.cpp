// firn metadata backup, list-backups and restore.
#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>

#include "access.h"
#include "backup_source.h"
#include "command.h"
#include "firn/base/digest.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "firn/node/offline/restore.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "remote_credentials.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using enum Option::Kind;

constexpr Option kBackupOptions[]{
    {.name = "FILE",
     .kind = path,
     .help = "A new file on the server, s3://BUCKET/PREFIX, or - for standard output.",
     .required = true},
    kStoreUrl,
    kStoreRegion,
    kStoreCredentials,
    kStoreAuthorities,
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
};

Result<JobRequest> backup_job(const Arguments& arguments, const Environment& environment) {
  const std::string& file = arguments.text("FILE");
  if (file == "-") {
    if (arguments.flag("--json")) return usage("\"-\" writes the backup to standard output, so --json cannot be used");
    if (isatty(STDOUT_FILENO) == 1) return usage("standard output is a terminal: redirect it to a file or a pipe");
    return JobRequest{.name = "backup", .path = "backups/downloads"};
  }
  if (!backup::is_s3_url(file)) return JobRequest{"backup", {{"file", server_path(file)}}};
  TRY_LET(const backup::Location location, find_location(file, arguments, environment));
  const backup::S3Access& access = location.access;
  const boost::json::object body{{"location", location.text()},
                                 {"url", access.url},
                                 {"region", access.region},
                                 {"access_key", access.access_key},
                                 {"secret_key", access.secret_key},
                                 {"ca_pem", access.ca_pem},
                                 {"session_token", access.options.session_token},
                                 {"role_arn", access.options.role_arn},
                                 {"proxy", access.options.proxy},
                                 {"virtual_host", access.options.virtual_host}};
  return JobRequest{.name = "backup", .path = "backups", .body = boost::json::serialize(body)};
}

Result<> copy_to_output(const AdminClient& server, const boost::json::object& prepared, Progress& progress) {
  const std::uint64_t bytes = number_in(prepared, "bytes");
  const std::string route = "backups/downloads/" + text_at(prepared, "download");
  for (std::uint64_t offset = 0; offset < bytes;) {
    progress.update({"Downloading the backup", offset, bytes, "bytes"});
    TRY_LET(const auto response, server.call("GET", route, {{"offset", std::to_string(offset)}}));
    std::string piece;
    const bool is_decoded = from_base64(response.at("data").as_string(), piece) && !piece.empty();
    if (!is_decoded || crc32c(0, as_bytes(piece)) != number_in(response, "crc32c")) {
      return client_error(Errc::io_error, "the download is damaged");
    }
    if (std::fwrite(piece.data(), 1, piece.size(), stdout) != piece.size() || std::fflush(stdout) != 0) {
      return failed_file("cannot write", "standard output", errno);
    }
    offset += piece.size();
  }
  // Pipes and sockets cannot be synced.
  if (fsync(STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS) return {};
  return failed_file("cannot sync", "standard output", errno);
}

Result<boost::json::object> request_backup(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  const AdminClient server = endpoint.pinned();
  TRY_LET(const JobRequest job, backup_job(arguments, environment));
  const bool is_download = arguments.text("FILE") == "-";
  const std::string title = "Backing up the metadata";
  Progress progress(server.terminal(), title,
                    is_download
                        ? "The output is incomplete."
                        : "The backup continues on the server. The file is incomplete until the backup has ended.");
  auto written =
      run_job(server, job, [&](const boost::json::object& now) { progress.update(activity_of(title, now)); });
  if (written && is_download) {
    const Result<> copied = copy_to_output(server, *written, progress);
    if (!copied) return followed_by(copied.error(), "The output is incomplete.");
  }
  if (written || !written.error().message.starts_with("not_found: open")) return written;
  return followed_by(written.error(), "The path is on the server, and its directory must exist.");
}

Report render_backup(const boost::json::object& written, const Arguments&) {
  if (written.contains("download")) return {};
  return {fmt::format("Wrote {} ({}).\n", text_at(written, "file"), format_bytes(number_in(written, "bytes")))};
}

constexpr Option kListBackupsOptions[]{
    {.name = "LOCATION", .kind = path, .help = "A local directory or s3://BUCKET/PREFIX, read without a server."},
    kStoreUrl,
    kStoreRegion,
    kStoreCredentials,
    kStoreAuthorities,
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
};

Result<boost::json::object> request_backup_list(const Arguments& arguments, const Environment& environment) {
  const std::string& named = arguments.text("LOCATION");
  if (named.empty()) return call(arguments, environment, "GET", "backups");
  TRY_LET(const backup::Location location, find_location(named, arguments, environment));
  return BackupSource().list(location);
}

Report render_backup_list(const boost::json::object& listing, const Arguments&) {
  const boost::json::array rows = array_at(listing, "backups");
  const std::string head = fmt::format("{} in {}\n", format_count(rows.size(), "backup"), text_at(listing, "location"));
  if (rows.empty()) return {head};
  Table table({"TIME", "SIZE", "SERIES", "NAME"}, {1});
  for (const boost::json::value& value : rows) {
    const boost::json::object& row = value.as_object();
    table.add(
        {text_at(row, "time"), format_bytes(number_in(row, "bytes")), text_at(row, "series"), text_at(row, "name")});
  }
  return {head + table.text()};
}

constexpr Option kRestoreOptions[]{
    {.name = "FILE",
     .kind = path,
     .help = "A backup, or - for standard input. For a directory or s3://BUCKET/PREFIX, its newest backup.",
     .required = true},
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
    kStoreUrl,
    kStoreRegion,
    kStoreCredentials,
    kStoreAuthorities,
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
};

/// Replaces the path of a temporary copy by the backup's name.
Error restore_failure(Error failure, const BackupSource::Chosen& chosen) {
  const std::string invalid = " is not a valid backup";
  if (!failure.message.starts_with(chosen.path.string() + invalid)) return failure;
  failure.message.replace(0, chosen.path.string().size(), chosen.name);
  return chosen.previous.empty() ? failure : followed_by(failure, "The backup before it is " + chosen.previous);
}

Result<boost::json::object> request_restore(const Arguments& arguments, const Environment& environment) {
  const auto settings = offline_config(access_flags(arguments), environment);
  if (!settings) return settings.error();
  const NodeId node{static_cast<std::uint32_t>(arguments.number("--node"))};
  const auto groups = static_cast<std::uint16_t>(std::max<std::uint64_t>(1, arguments.number("--metadata-groups")));
  BackupSource source;
  TRY_LET(const auto chosen, source.fetch(arguments.text("FILE"), settings->drives, arguments, environment));
  const Progress progress(detect_terminal(arguments, environment), "Restoring the metadata",
                          "The restore has stopped. Move `meta` away on each drive, and repeat the command.");
  const auto restored =
      server::restore_metadata(settings->drives, chosen.path, {.node = node, .metadata_groups = groups});
  if (!restored) return restore_failure(restored.error(), chosen);
  return boost::json::object{{"backup", chosen.name},
                             {"cluster", to_string(restored->cluster)},
                             {"erasure", config::to_string(restored->shape)},
                             {"drives", restored->drives},
                             {"drives_without_data", restored->formatted},
                             {"node", restored->node.value}};
}

Report render_restore(const boost::json::object& restored, const Arguments&) {
  std::string lines = fmt::format("Restored the metadata of cluster {} to {}.\n", text_at(restored, "cluster"),
                                  format_count(number_in(restored, "drives"), "drive"));
  if (restored.contains("backup")) lines += fmt::format("Backup: {}\n", text_at(restored, "backup"));
  if (const auto empty = number_in(restored, "drives_without_data"); empty > 0) {
    lines += fmt::format("Formatted {}. Repair rebuilds the missing data if enough shards remain on other drives.\n",
                         format_count(empty, "empty drive"));
  }
  if (const auto node = number_in(restored, "node"); node > 0) {
    lines +=
        fmt::format("Start node {} now. The other nodes must have no metadata, and copy it from this node.\n", node);
  }
  lines += "All temporary credentials have ended. Repeat any revocation of users or keys made after the backup.\n";
  lines += "Deletion by age is paused until 'firn deletion resume'. Each tier needs 'firn tier recover'.\n";
  return {lines + "After firnd has started, run 'firn verify' to list the objects whose data is missing.\n"};
}

}  // namespace

extern const Command kBackup{.name = "metadata backup",
                             .summary = "Back up the metadata to a file on the server, an S3 store or standard output.",
                             .options = kBackupOptions,
                             .request = request_backup,
                             .render = render_backup};

extern const Command kListBackups{
    .name = "metadata list-backups",
    .summary = "List the backups at the schedule's target or at another location, oldest first.",
    .options = kListBackupsOptions,
    .request = request_backup_list,
    .render = render_backup_list};

extern const Command kRestore{
    .name = "metadata restore",
    .summary = "Offline: restore the metadata from a backup.",
    .options = kRestoreOptions,
    .request = request_restore,
    .render = render_restore,
    .details =
        "Stop firnd first, and specify all drives of one node with --drives, --data or --config. The drives must "
        "not contain metadata. A backup from S3 or standard input needs room in $TMPDIR."};

}  // namespace firn::cli
