#include <algorithm>
#include <system_error>
#include <utility>

#include "console_settings.h"
#include "firn/base/ascii.h"
#include "firn/base/harmless_entries.h"
#include "firn/base/try.h"
#include "firn/config/config.h"
#include "firn/config/services.h"
#include "ldap_settings.h"
#include "literal.h"
#include "openid_settings.h"
#include "paths.h"
#include "sources.h"
#include "target_settings.h"
#include "text.h"
#include "unused_variables.h"
#include "values.h"

namespace firn::config {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kPackAfterSecondsMax = 3650ULL * 24 * 3600;
constexpr std::uint64_t kStopWaitSecondsMax = 30ULL * 24 * 3600;

/// Keeps the first of equal lines: systemd's unit passes MINIO_OPTS both as arguments and as a variable.
void append_new(Warnings& lines, const Warnings& more) {
  for (const auto& line : more) {
    if (std::ranges::find(lines, line) == lines.end()) lines.push_back(line);
  }
}

Result<std::string> read_config_file(const std::string& path, const Environment& environment) {
  if (path.empty()) return std::string();
  auto bytes = read_file(path);
  if (const auto clean = clean_path(path, environment); bytes.code() == Errc::not_found && clean) {
    bytes = read_file(*clean);
  }
  if (!bytes) return client_error(Errc::invalid_argument, bytes.error().message);
  // A failed export leaves such a file, and the defaults would open an empty store.
  if (bytes->empty()) return client_error(Errc::invalid_argument, path + " is empty; put the settings in it");
  return bytes;
}

Result<Backup> understand_backup(const Values& values) {
  constexpr std::uint64_t kIntervalSecondsMax = 366ULL * 24 * 3600;
  TRY_LET(const std::uint64_t interval, number_of(values, Key::backup_interval));
  if (interval == 0 || interval > kIntervalSecondsMax) {
    return bad_value(values, Key::backup_interval, "write a duration from 1s to 366d");
  }
  TRY_LET(const std::uint64_t keep, number_of(values, Key::backup_keep));
  if (keep == 0 || keep > kBackupsKeptMax) return bad_value(values, Key::backup_keep, "write a number from 1 to 1000");
  TRY_LET(const bool virtual_host, boolean_of(values, Key::backup_virtual_host));
  return Backup{.target = text_of(values, Key::backup_target),
                .interval = std::chrono::seconds(interval),
                .keep = keep,
                .url = text_of(values, Key::backup_url),
                .region = text_of(values, Key::backup_region),
                .access_key = text_of(values, Key::backup_access_key),
                .secret_key = text_of(values, Key::backup_secret_key),
                .ca_path = text_of(values, Key::backup_ca),
                .session_token = text_of(values, Key::backup_session_token),
                .role_arn = text_of(values, Key::backup_role_arn),
                .proxy = text_of(values, Key::backup_proxy),
                .virtual_host = virtual_host,
                .staging = text_of(values, Key::backup_staging)};
}

Result<> understand_records(const Values& values, Services& services) {
  constexpr std::uint64_t kRetentionSecondsMax = 36500ULL * 24 * 3600;
  services.audit_table = text_of(values, Key::audit_table);
  TRY_LET(const std::uint64_t retention, number_of(values, Key::audit_retention));
  if (retention > kRetentionSecondsMax) return bad_value(values, Key::audit_retention, "write at most 36500d");
  // "90" is meant as days, and would delete nearly all rows.
  if (retention != 0 && text_of(values, Key::audit_retention).find_first_not_of("0123456789 ") == std::string::npos) {
    return bad_value(values, Key::audit_retention, "write a unit, as in 90d");
  }
  services.audit_retention = std::chrono::seconds(retention);
  TRY_LET(const std::uint64_t percent, number_of(values, Key::trace_percent));
  if (percent > 100) return bad_value(values, Key::trace_percent, "write a number from 0 to 100");
  services.tracing = {.url = text_of(values, Key::trace_url),
                      .percent = static_cast<unsigned>(percent),
                      .token = text_of(values, Key::trace_token),
                      .ca_path = text_of(values, Key::trace_ca)};
  return Unit{};
}

Result<Config> understand_settings(Result<Settings> settings, const LiteralSettings& literal, Services& services) {
  if (!settings) return std::move(settings).error();
  if (settings->server && !given(settings->values, Key::data) && !given(settings->values, Key::drives)) {
    return client_error(Errc::invalid_argument, "`firnd server` needs directories, as arguments or in MINIO_VOLUMES");
  }
  const bool kept = keep_literal_spelling(literal, *settings);
  auto config = understand(settings->values);
  if (!config) return config;
  config->literal_settings = kept;
  TRY_LET(services.console, understand_console(settings->values, config->warnings));
  services.ca_directory = settings->ca_directory;
  services.has_console_path = has_console_path(settings->values);
  TRY_LET(const std::uint64_t pack_after, number_of(settings->values, Key::pack_after));
  if (pack_after > kPackAfterSecondsMax) return bad_value(settings->values, Key::pack_after, "write at most 3650d");
  services.pack_after = std::chrono::seconds(pack_after);
  TRY_LET(const std::uint64_t stop_wait, number_of(settings->values, Key::stop_wait));
  if (stop_wait > kStopWaitSecondsMax) return bad_value(settings->values, Key::stop_wait, "write at most 30d");
  services.stop_wait = std::chrono::seconds(stop_wait);
  const std::string& dialect = services.bucket_dialect = lower_case(text_of(settings->values, Key::bucket_dialect));
  if (!dialect.empty() && dialect != "aws" && dialect != "minio") {
    return bad_value(settings->values, Key::bucket_dialect, "must be aws or minio");
  }
  services.has_minio_command_line = settings->server || has_minio_syntax(settings->values, Key::drives);
  TRY_LET(services.backup, understand_backup(settings->values));
  TRY(understand_records(settings->values, services));
  TRY_LET(services.ldap, understand_ldap(settings->values, config->warnings));
  append_new(config->warnings, settings->warnings);
  append_new(config->unsupported, settings->unsupported);
  if (settings->server && !config->cluster && !given(settings->values, Key::listen)) {
    config->listen_host = "0.0.0.0";
    config->listen_everywhere = true;
  }
  offer_literal_secrets(literal, *config);
  return config;
}

/// A start that worked with 0.1.0 on its drives still works. Otherwise returns `failure`.
Result<Config> fall_back(const LiteralSettings& literal, const Error& failure) {
  if (!literal.complete || literal.new_variables) return failure;
  if (!formatted_by_first_release(named_directories(literal.values))) return failure;
  auto config = understand(literal.values);
  if (!config) return failure;
  config->literal_settings = true;
  config->warnings.push_back(failure.message +
                             ". Until that is corrected, all settings are read literally, as Firn 0.1.0 did when it "
                             "created these drives");
  return config;
}

/// MinIO serves such a folder as a bucket.
bool is_bucket_folder(const fs::path& path) {
  const std::string name = path.filename().string();
  std::error_code failure;
  return name.size() >= 3 && name.size() <= 63 && name.front() != '.' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") == std::string::npos &&
         fs::is_directory(path, failure) && fs::is_empty(path, failure);
}

/// Adds the data directory's empty folders to the default buckets. Returns its first other entry that is not Firn's.
std::string adopt_folders(Config& config) {
  std::error_code failure;
  for (fs::directory_iterator at(config.data_directory, failure), end; !failure && at != end; at.increment(failure)) {
    auto name = at->path().filename().string();
    const bool drive = std::ranges::find(config.drives, at->path()) != config.drives.end();
    if (drive || is_harmless_entry(name)) continue;
    if (!is_bucket_folder(at->path())) return name;
    config.default_buckets.push_back(std::move(name));
  }
  return {};
}

Result<> check_data_directory(Config& config, bool first_start) {
  if (config.data_directory.empty()) return {};
  const auto directory = config.data_directory.string();
  std::error_code ignored;
  if (fs::exists(config.data_directory / ".minio.sys", ignored)) {
    const auto found = directory + " holds MinIO's data (.minio.sys), which Firn cannot read";
    if (first_start) {
      return client_error(Errc::invalid_argument,
                          found + ". Use an empty directory, and copy through S3: docs/operations/from-minio.md");
    }
    config.warnings.push_back(found + ": those objects are not served. See docs/operations/from-minio.md");
  }
  const auto entry = first_start ? adopt_folders(config) : std::string();
  if (entry.empty()) return {};
  return client_error(Errc::invalid_argument, directory + " is not empty and is not a Firn data directory (" + entry +
                                                  "). Use an empty or new directory.");
}

}  // namespace

Result<std::variant<Config, Printed>> load(int argc, const char* const* argv, const Environment& environment,
                                           const std::vector<std::string>& variable_names) {
  Services unused;
  return load(argc, argv, environment, variable_names, unused);
}

Result<std::variant<Config, Printed>> load(int argc, const char* const* argv, const Environment& environment,
                                           const std::vector<std::string>& variable_names, Services& services) {
  auto line = read_command_line(argc, argv);
  if (!line) return std::move(line).error();
  if (line->printed) return std::variant<Config, Printed>(Printed{*std::move(line->printed)});
  const auto yaml = read_config_file(line->config_path, environment);
  if (!yaml) return yaml.error();
  Variables variables(environment), literal_variables(environment);
  const auto literal = read_literally(*line, *yaml, literal_variables);
  auto config = understand_settings(read_settings(*line, *yaml, variables), literal, services);
  const bool understood = config.has_value();
  if (!understood) config = fall_back(literal, config.error());
  if (!config) return std::move(config).error();
  if (understood) services.openid = read_openid_providers(variable_names, variables, config->warnings);
  if (understood) services.event_targets = read_event_targets(variable_names, variables, *config);
  report_unused_variables(variable_names, understood ? variables : literal_variables, *config);
  return std::variant<Config, Printed>(*std::move(config));
}

Result<> check_against_drives(Config& config) {
  const bool first_start = !holds_a_drive(config.drives);
  if (auto checked = check_data_directory(config, first_start); !checked) return checked;
  if (first_start && !config.unsupported.empty()) {
    std::string message;
    for (const auto& line : config.unsupported) message += line + ". ";
    return client_error(Errc::invalid_argument, message + "Change or remove that to start a new store.");
  }
  append_new(config.warnings, std::exchange(config.unsupported, {}));
  if (first_start && !config.cluster && !config.erasure) config.erasure = config.initial_erasure;
  return {};
}

}  // namespace firn::config
