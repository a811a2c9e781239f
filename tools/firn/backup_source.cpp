#include "backup_source.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>

#include "access.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/node/offline/restore.h"
#include "firn/tls/tls_files.h"
#include "remote_credentials.h"
#include "request.h"

namespace firn::cli {
namespace {

using backup::Location;

Task<std::vector<backup::StoredFile>> list_location(Runtime& runtime, Location location) {
  const auto store = backup::open_store(runtime, location, [] { return false; });
  co_return co_await store->list();
}

Task<> download_backup(Runtime& runtime, Location location, std::string name, backup::File into) {
  const auto store = backup::open_store(runtime, location, [] { return false; });
  co_return co_await store->download(std::move(name), std::move(into));
}

Result<backup::S3Access> find_s3_access(const Arguments& arguments, const Environment& environment) {
  TRY_LET(config::Backup settings, backup_settings(access_flags(arguments), environment));
  if (const std::string& url = arguments.text("--url"); !url.empty() && url != settings.url) settings = {.url = url};
  if (settings.url.empty()) return usage("name the S3 store with --url or FIRN_BACKUP_URL");
  const std::string& file = arguments.text("--credentials-file");
  TRY_LET(Credential keys, read_remote_credential(file, environment));
  std::string role = arguments.text("--role-arn");
  if (file.empty() && keys.access_key.empty() && role.empty()) {
    keys = {settings.access_key, settings.secret_key, settings.session_token};
    role = settings.role_arn;
  }
  if (role.empty() && (keys.access_key.empty() || keys.secret_key.empty())) {
    TRY_LET(keys, require_remote_keys(file, environment, "the backup store's credentials"));
  }
  const std::string &region = arguments.text("--region"), &proxy = arguments.text("--proxy");
  backup::S3Access access{settings.url, region.empty() ? settings.region : region, keys.access_key, keys.secret_key,
                          ""};
  access.options = {keys.session_token, role, proxy.empty() ? settings.proxy : proxy,
                    settings.virtual_host || arguments.flag("--virtual-host")};
  const std::string& authorities = arguments.text("--remote-ca-file");
  if (authorities.empty() && settings.ca_path.empty()) return access;
  const auto trusted = read_tls_authorities({authorities.empty() ? settings.ca_path : authorities, "--remote-ca-file"});
  if (!trusted) return usage(trusted.error().detail);
  access.ca_pem = *trusted;
  return access;
}

}  // namespace

Result<Location> find_location(const std::string& text, const Arguments& arguments, const Environment& environment) {
  if (!backup::is_s3_url(text)) return backup::parse_location(server_path(text), {});
  TRY_LET(backup::S3Access access, find_s3_access(arguments, environment));
  return backup::parse_location(text, std::move(access));
}

Result<std::vector<backup::StoredFile>> BackupSource::files_at(const Location& location) {
  return wait_on(runtime_.io(0), list_location(runtime_, location));
}

Result<boost::json::object> BackupSource::list(const Location& location) {
  TRY_LET(const auto files, files_at(location));
  return backup::listing_json(location.text(), backup::backups_in(files, std::nullopt));
}

bool BackupSource::is_held(const std::string& name, const Location& target, const Uuid& cluster) {
  const auto files = files_at(target).value_or({});
  auto backups = backup::backups_in(files, cluster);
  std::erase_if(backups, [](const auto& each) { return each.name.series == backup::kManualSeries; });
  if (backups.empty()) return false;
  const backup::Name& newest = backups.back().name;
  const std::chrono::milliseconds age(system_clock_source().now_unix_ms() - newest.time_ms);
  return name.ends_with(newest.text()) && age < backup::kHoldMin &&
         std::ranges::count(files, backup::released_marker(newest), &backup::StoredFile::name) == 0;
}

Result<backup::File> BackupSource::stage(const Environment& environment) {
  const char* const named = environment("TMPDIR");
  auto file =
      wait_on(runtime_.io(0), backup::File::temporary(runtime_, named == nullptr || *named == '\0' ? "/tmp" : named));
  if (!file) return followed_by(file.error(), "Set TMPDIR to a directory with room for the backup.");
  return staged_.emplace(*std::move(file));
}

Result<BackupSource::Chosen> BackupSource::read_input(const Environment& environment) {
  if (isatty(STDIN_FILENO) == 1) return usage("\"-\" reads the backup from standard input, which is a terminal");
  TRY_LET(const backup::File file, stage(environment));
  for (std::uint64_t offset = 0; std::feof(stdin) == 0; offset += backup::kPieceBytes) {
    std::string piece(backup::kPieceBytes, '\0');
    piece.resize(std::fread(piece.data(), 1, piece.size(), stdin));
    if (std::ferror(stdin) != 0) return failed_file("cannot read", "standard input", errno);
    TRY(wait_on(runtime_.io(0), file.write(offset, std::move(piece))));
  }
  return Chosen{"standard input", file.path()};
}

Result<BackupSource::Chosen> BackupSource::take(const Location& location, const std::string& name,
                                                const Environment& environment) {
  const std::string text = location.text() + name;
  if (!location.is_s3()) return Chosen{text, text};
  TRY_LET(const backup::File file, stage(environment));
  const Result<> done = wait_on(runtime_.io(0), download_backup(runtime_, location, name, file));
  if (done.code() == Errc::no_such_key) return usage("there is no backup at " + text);
  if (!done) return done.error();
  return Chosen{text, file.path()};
}

Result<BackupSource::Chosen> BackupSource::fetch(const std::string& text,
                                                 const std::vector<std::filesystem::path>& drives,
                                                 const Arguments& arguments, const Environment& environment) {
  if (text == "-") return read_input(environment);
  std::error_code ignored;
  if (!backup::is_s3_url(text) && !std::filesystem::is_directory(text, ignored)) return Chosen{text, text};
  TRY_LET(Location location, find_location(text, arguments, environment));
  TRY_LET(const auto files, files_at(location));
  std::vector<backup::StoredBackup> backups = backup::backups_in(files, std::nullopt);
  if (backups.empty()) {
    if (location.prefix.empty() || text.ends_with('/')) return usage("there is no backup in " + location.text());
    const std::string name = text.substr(text.rfind('/') + 1);
    location.prefix.resize(location.prefix.size() - name.size() - 1);
    return take(location, name, environment);
  }
  TRY_LET(const std::optional<Uuid> cluster, server::cluster_of_drives(drives));
  if (cluster) backups = backup::backups_in(files, cluster);
  if (backups.empty()) {
    return usage(location.text() + " has no backup of these drives' cluster " + to_string(cluster.value_or(Uuid())));
  }
  TRY_LET(const backup::StoredBackup newest, backup::newest_of(backups));
  TRY_LET(Chosen chosen, take(location, newest.name.text(), environment));
  if (backups.size() > 1) chosen.previous = location.text() + backups[backups.size() - 2].name.text();
  return chosen;
}

}  // namespace firn::cli
