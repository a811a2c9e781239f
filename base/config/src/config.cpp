#include "firn/config/config.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <string_view>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/config/ellipses.h"
#include "firn/config/settings.h"
#include "literal.h"
#include "minio.h"
#include "nodes.h"
#include "security.h"
#include "text.h"
#include "values.h"

namespace firn::config {
namespace {

namespace fs = std::filesystem;

/// Directories that --data stands for: enough for the default 4+2.
constexpr unsigned kDataDrives = 6;
/// Past this a machine has a typing error, not threads.
constexpr std::uint64_t kIoThreadsMax = 1024;
/// A day: nobody waits longer for a stop.
constexpr std::uint64_t kStopGraceMax = 86'400;
/// A day: space must come back.
constexpr std::uint64_t kReclaimGraceMax = 86'400;
/// Less would hold up all else that waits for its end.
constexpr std::uint64_t kRateMin = 1 << 20;
/// Ten years: what is rotten for longer is not found in time anyway.
constexpr std::uint64_t kScrubPeriodMax = 315'360'000;
/// One year. Anything longer would mean never.
constexpr std::uint64_t kRebuildAfterMax = 31'536'000;
/// A stripe of the largest shape must fit, or no upload could ever begin.
constexpr std::uint64_t kWriteMemoryMin = 32ULL << 20;

/// As a label's value in Kubernetes.
constexpr std::size_t kZoneCharsMax = 63;

/// Pairs that shipped as somebody's default: scanners try them first.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kKnownDefaults{{
    {"minioadmin", "minioadmin"},
    {"minio", "minio123"},
    {"rustfsadmin", "rustfsadmin"},
    {"admin", "password"},
    {"root", "password"},
    {"seaweedfs", "seaweedfs"},
}};

bool printable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7F; });
}

/// A file may hold any text, the file system takes none that is empty or has a NUL in it.
bool names_a_path(std::string_view text) { return !text.empty() && text.find('\0') == std::string_view::npos; }

Result<std::vector<fs::path>> expand_drives(const Values& values, Key key) {
  std::vector<fs::path> drives;
  std::set<fs::path> seen;
  for (const auto& word : words_of(values, key)) {
    if (names_a_node(word)) continue;  // take_cluster gathers these.
    const auto expanded = expand_ellipses(word);
    if (!expanded) return bad_value(values, key, expanded.error().message);
    for (const auto& text : *expanded) {
      if (!names_a_path(text)) return bad_value(values, key, "\"" + text + "\" is not a valid directory name");
      const fs::path path = absolute_directory(text);
      if (!seen.insert(path).second) return bad_value(values, key, path.string() + " is listed twice");
      drives.push_back(path);
    }
  }
  const auto& words = words_of(values, key);
  const bool urls = std::any_of(words.begin(), words.end(), [](const auto& word) { return names_a_node(word); });
  if (urls && !drives.empty()) return bad_value(values, key, "mixes node URLs and plain directories");
  if (drives.empty() && !urls) return bad_value(values, key, "lists no directory");
  return drives;
}

void use_data_directory(const fs::path& root, Config& config) {
  config.data_directory = root;
  config.drives.clear();
  for (unsigned i = 1; i <= kDataDrives; ++i) config.drives.push_back(root / ("drive" + std::to_string(i)));
}

/// `data` or `drives`, whichever has the stronger source; both from one source contradict each other.
Result<> take_drives(const Values& values, Config& config) {
  const auto& data = given(values, Key::data);
  const auto& drives = given(values, Key::drives);
  if (data && drives && data->source == drives->source) {
    return client_error(Errc::invalid_argument, name_of(values, Key::data) + " and " + name_of(values, Key::drives) +
                                                    " exclude each other: give one of them");
  }
  if (drives && (!data || drives->source > data->source)) {
    auto paths = expand_drives(values, Key::drives);
    if (!paths) return std::move(paths).error();
    config.drives = *std::move(paths);
    // To MinIO one directory is a whole store, unless it is a node's only drive or the last one left.
    const bool alone = drives->minio_syntax && config.drives.size() == 1 && words_of(values, Key::nodes).empty();
    if (alone && !holds_a_drive(config.drives)) use_data_directory(fs::path(config.drives.front()), config);
    return {};
  }
  const std::string text = text_of(values, Key::data);
  if (!names_a_path(text)) return bad_value(values, Key::data, "\"" + text + "\" is not a valid directory name");
  use_data_directory(absolute_directory(text), config);
  return {};
}

/// After all that counts the data drives. If URLs name those, `settle_own_node` joins the two lists.
Result<> take_metadata_drives(const Values& values, Config& config) {
  constexpr Key kKey = Key::metadata_drives;
  const auto words = words_of(values, kKey);
  if (words.empty()) return {};
  if (std::ranges::any_of(words, names_a_node)) return bad_value(values, kKey, "takes directories, not URLs");
  if (!config.data_directory.empty()) return bad_value(values, kKey, "needs a list of data drives in --drives");
  TRY_LET(config.metadata_drives, expand_drives(values, kKey));
  const std::vector<fs::path> data_drives = named_directories(values);
  const auto both = std::ranges::find_first_of(config.metadata_drives, data_drives);
  if (both != config.metadata_drives.end()) return bad_value(values, kKey, both->string() + " is also in --drives");
  if (config.drives.empty()) return {};
  config.drives.insert(config.drives.end(), config.metadata_drives.begin(), config.metadata_drives.end());
  return {};
}

Result<> take_listen(const Values& values, Config& config) {
  const auto text = text_of(values, Key::listen);
  const auto colon = text.rfind(':');
  if (colon == std::string::npos || colon + 1 == text.size()) {
    return bad_value(values, Key::listen, "\"" + text + "\" is not HOST:PORT");
  }
  const auto port = parse_number<std::uint16_t>(text.substr(colon + 1));
  if (!port) {
    return bad_value(values, Key::listen, "\"" + text + "\" has no port between 0 and 65535");
  }
  std::string host = text.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  config.listen_host = host.empty() || host == "*" ? "0.0.0.0" : host;
  config.listen_everywhere = host.empty() && has_minio_syntax(values, Key::listen);
  config.listen_port = *port;
  return {};
}

Result<> take_root(const Values& values, Config& config) {
  Config::Credential root{text_of(values, Key::root_user), text_of(values, Key::root_password)};
  if (root.user.empty() && root.password.empty()) return {};
  if (root.user.empty() || root.password.empty()) {
    const Key have = root.user.empty() ? Key::root_password : Key::root_user;
    const Key miss = root.user.empty() ? Key::root_user : Key::root_password;
    const auto other = has_minio_syntax(values, have) ? setting(miss).minio : setting(miss).variable;
    return bad_value(values, have, "is given without " + std::string(other));
  }
  const auto checked = check_root_credential(root);
  if (!checked) return bad_value(values, Key::root_password, checked.error().message);
  config.root = std::move(root);
  return {};
}

Result<> check_root_is_private(const Values& values, Config& config) {
  if (!config.root || config.allow_default_credentials || is_single_directory(config)) return {};
  const auto checked = check_not_well_known(*config.root);
  return checked ? checked : bad_value(values, Key::root_password, checked.error().message);
}

Result<> take_tls(const Values& values, Config& config) {
  config.tls_certificate_path = text_of(values, Key::tls_cert);
  config.tls_key_path = text_of(values, Key::tls_key);
  if (config.tls_certificate_path.empty() != config.tls_key_path.empty()) {
    return client_error(Errc::invalid_argument, "tls-cert and tls-key are needed together");
  }
  return {};
}

Result<> take_switches(const Values& values, Config& config) {
  for (const auto& [key, field] : {std::pair{Key::metrics_public, &config.metrics_public},
                                   std::pair{Key::allow_default_credentials, &config.allow_default_credentials},
                                   std::pair{Key::quiet, &config.quiet}, std::pair{Key::log_json, &config.log_json},
                                   std::pair{Key::anonymous, &config.anonymous}}) {
    const auto on = boolean_of(values, key);
    if (!on) return on.error();
    *field = *on;
  }
  return {};
}

Result<> take_log_level(const Values& values, Config& config) {
  const auto text = text_of(values, Key::log_level);
  auto level = lower_case(text);
  if (level == "warning") level = "warn";
  if (level == "err") level = "error";
  if (level == "none") level = "off";
  if (log::parse(level, config.log_level)) return {};
  return bad_value(values, Key::log_level,
                   "there is no level " + text + "; write " + std::string(setting(Key::log_level).help));
}

Result<> take_names(const Values& values, Config& config) {
  config.region = text_of(values, Key::region);
  if (config.region.empty() || !printable(config.region))
    return bad_value(values, Key::region, "is not a valid region name");
  config.domains = words_of(values, Key::domains);
  config.zone = text_of(values, Key::zone);
  if (config.zone.size() > kZoneCharsMax || !printable(config.zone)) {
    return bad_value(values, Key::zone,
                     "must be up to " + std::to_string(kZoneCharsMax) + " characters without spaces");
  }
  config.access_log_path = text_of(values, Key::access_log);
  config.metrics_token = trim(text_of(values, Key::metrics_token));
  if (auto text = text_of(values, Key::erasure); !text.empty()) {
    std::erase(text, ' ');
    const auto shape = parse_shape(text);
    if (!shape) return bad_value(values, Key::erasure, shape.error().message);
    config.erasure = *shape;
  }
  return {};
}

/// A number within bounds, or an error that names them.
Result<std::uint64_t> bounded(const Values& values, Key key, std::uint64_t least, std::uint64_t most) {
  const auto number = number_of(values, key);
  if (number && (*number < least || *number > most)) {
    const auto kind = setting(key).kind;
    const std::string unit = kind == Kind::bytes ? " bytes" : kind == Kind::seconds ? " seconds" : "";
    if (most == UINT64_MAX) return bad_value(values, key, "must be at least " + std::to_string(least) + unit);
    return bad_value(values, key, "must be between " + std::to_string(least) + " and " + std::to_string(most) + unit);
  }
  return number;
}

Result<> take_sizes(const Values& values, Config& config) {
  const auto write_memory = bounded(values, Key::write_memory, kWriteMemoryMin, UINT64_MAX);
  if (!write_memory) return write_memory.error();
  const auto cache = bounded(values, Key::metadata_cache, 1 << 20, UINT64_MAX);
  if (!cache) return cache.error();
  const auto body_cache = bounded(values, Key::body_cache, 0, UINT64_MAX);
  if (!body_cache) return body_cache.error();
  const auto connections = bounded(values, Key::connections_max, 1, 1'000'000);
  if (!connections) return connections.error();
  const auto threads = bounded(values, Key::io_threads, 0, kIoThreadsMax);
  if (!threads) return threads.error();
  const auto grace = bounded(values, Key::stop_grace, 0, kStopGraceMax);
  if (!grace) return grace.error();
  const auto reclaim_grace = bounded(values, Key::reclaim_grace, 1, kReclaimGraceMax);
  if (!reclaim_grace) return reclaim_grace.error();
  const auto scrub_period = bounded(values, Key::scrub_period, 0, kScrubPeriodMax);
  if (!scrub_period) return scrub_period.error();
  const auto rebuild_after = bounded(values, Key::rebuild_after, 1, kRebuildAfterMax);
  if (!rebuild_after) return rebuild_after.error();
  const auto repair_rate = bounded(values, Key::repair_rate, kRateMin, UINT64_MAX);
  if (!repair_rate) return repair_rate.error();
  const auto move_rate = bounded(values, Key::move_rate, kRateMin, UINT64_MAX);
  if (!move_rate) return move_rate.error();
  config.write_memory_bytes = *write_memory;
  config.metadata_cache_bytes = *cache;
  config.body_cache_bytes = *body_cache;
  config.connections_max = *connections;
  config.io_threads = *threads;
  config.stop_grace = std::chrono::seconds(*grace);
  config.reclaim_grace = std::chrono::seconds(*reclaim_grace);
  config.scrub_period = std::chrono::seconds(*scrub_period);
  config.rebuild_after = std::chrono::seconds(*rebuild_after);
  config.repair_bytes_per_second = *repair_rate;
  config.move_bytes_per_second = *move_rate;
  return {};
}

Result<> take_resources(const Values& values, Config& config) {
  config.given = {.write_memory = given(values, Key::write_memory).has_value(),
                  .metadata_cache = given(values, Key::metadata_cache).has_value(),
                  .body_cache = given(values, Key::body_cache).has_value(),
                  .connections_max = given(values, Key::connections_max).has_value(),
                  .table_worker_memory = given(values, Key::table_worker_memory).has_value(),
                  .table_jobs = given(values, Key::table_jobs).has_value(),
                  .table_cpu = given(values, Key::table_cpu).has_value(),
                  .repair_rate = given(values, Key::repair_rate).has_value(),
                  .move_rate = given(values, Key::move_rate).has_value()};
  const Result<bool> opaque_etags = boolean_of(values, Key::opaque_etags);
  if (!opaque_etags) return opaque_etags.error();
  config.opaque_etags = *opaque_etags;
  const auto backend = lower_case(text_of(values, Key::io_backend));
  if (backend == "io_uring") {
    config.io_backend = Config::IoBackend::io_uring;
  } else if (backend == "threads") {
    config.io_backend = Config::IoBackend::threads;
  } else if (backend != "auto") {
    return bad_value(values, Key::io_backend, "must be auto, io_uring or threads, not \"" + backend + "\"");
  }
  return {};
}

Result<> take_tables(const Values& values, Config& config) {
  constexpr std::uint64_t kDelayMax = 86'400, kJobsMax = 64, kWorkerMemoryMin = 64ULL << 20;
  const auto mode = lower_case(text_of(values, Key::table_maintenance));
  if (mode != "auto" && mode != "manual") {
    return bad_value(values, Key::table_maintenance, "must be auto or manual, not \"" + mode + "\"");
  }
  TRY_LET(const auto delay, bounded(values, Key::table_delay, 0, kDelayMax));
  TRY_LET(const auto jobs, bounded(values, Key::table_jobs, 1, kJobsMax));
  TRY_LET(const auto cpu, bounded(values, Key::table_cpu, 1, 100 * kJobsMax));
  TRY_LET(const auto memory, bounded(values, Key::table_worker_memory, kWorkerMemoryMin, UINT64_MAX));
  TRY_LET(const bool managed, boolean_of(values, Key::table_managed));
  config.tables = {.automatic = mode == "auto",
                   .managed = managed,
                   .delay = std::chrono::seconds(delay),
                   .jobs_max = static_cast<std::uint32_t>(jobs),
                   .cpu_percent = static_cast<std::uint32_t>(cpu),
                   .worker_path = text_of(values, Key::table_worker),
                   .worker_memory_bytes = memory};
  return {};
}

Result<> take_lifecycle(const Values& values, Config& config) {
  constexpr std::uint64_t kDay = 86'400, kYear = 366 * kDay;
  TRY_LET(const auto day, bounded(values, Key::lifecycle_day, 1, kDay));
  TRY_LET(const auto delete_after, bounded(values, Key::tier_delete_after, 1, kYear));
  TRY_LET(const auto sweep_period, bounded(values, Key::tier_sweep_period, 1, kYear));
  TRY_LET(const auto log_age, bounded(values, Key::change_log_age, 1, kYear));
  config.lifecycle_day = std::chrono::seconds(day);
  config.tier_delete_after = std::chrono::seconds(delete_after);
  config.tier_sweep_period = std::chrono::seconds(sweep_period);
  config.change_log_age_max = std::chrono::seconds(log_age);
  if (day != kDay) {
    config.warnings.push_back("a lifecycle day lasts " + std::to_string(day) + " seconds: use this only in tests");
  }
  return {};
}

}  // namespace

Result<> check_root_credential(const Config::Credential& root) {
  const auto refuse = [](const std::string& why) { return Result<>(client_error(Errc::invalid_argument, why)); };
  if (root.user.size() < kRootUserCharsMin) {
    return refuse("the root user needs at least " + std::to_string(kRootUserCharsMin) + " characters");
  }
  if (root.password.size() < kRootPasswordCharsMin) {
    return refuse("the root password needs at least " + std::to_string(kRootPasswordCharsMin) + " characters");
  }
  if (root.user.size() > kRootCharsMax || root.password.size() > kRootCharsMax) {
    return refuse("root user and password may have at most " + std::to_string(kRootCharsMax) + " characters");
  }
  // A slash in an access key breaks the credential scope of every signature; '=' and ',' break its header.
  if (!printable(root.user) || !printable(root.password) || root.user.find_first_of("/=,") != std::string::npos) {
    return refuse("root user and password must be printable ASCII without spaces, and the user must not contain / = ,");
  }
  return {};
}

Result<> check_not_well_known(const Config::Credential& root) {
  for (const auto& [user, password] : kKnownDefaults) {
    if (root.user != user || root.password != password) continue;
    const auto& allow = setting(Key::allow_default_credentials);
    return client_error(Errc::invalid_argument,
                        "the root credential is a default that everybody knows. Choose another, or on a laptop or in "
                        "CI set " +
                            std::string(allow.variable) + "=true (--" + std::string(allow.flag) + ")");
  }
  return {};
}

bool is_single_directory(const Config& config) { return !config.data_directory.empty() && !config.cluster; }

Result<erasure::Shape> parse_shape(std::string_view text) {
  const auto plus = text.find('+');
  erasure::Shape shape;
  const auto read = [](std::string_view digits, std::uint8_t& value) {
    const auto [end, failure] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return !digits.empty() && failure == std::errc{} && end == digits.data() + digits.size();
  };
  if (plus == std::string_view::npos || !read(text.substr(0, plus), shape.data) ||
      !read(text.substr(plus + 1), shape.parity) || !erasure::valid(shape) || shape.parity == 0) {
    return client_error(Errc::invalid_argument, "\"" + std::string(text) + "\" is not K+M with 1 to " +
                                                    std::to_string(erasure::kDataShardsMax) + " data and 1 to " +
                                                    std::to_string(erasure::kParityShardsMax) + " parity shards");
  }
  return shape;
}

std::string to_string(erasure::Shape shape) { return std::to_string(shape.data) + "+" + std::to_string(shape.parity); }

Result<Config> understand(const Values& values) {
  Config config;
  for (const auto take :
       {take_drives, take_listen, take_switches, take_root, take_tls, take_names, take_log_level, take_sizes,
        take_resources, take_tables, take_lifecycle, take_security, take_cluster, check_root_is_private, take_parity,
        take_default_buckets, take_server_url, take_metadata_drives}) {
    if (auto taken = take(values, config); !taken) return std::move(taken).error();
  }
  return config;
}

std::vector<fs::path> named_directories(const Values& values) {
  Config config;
  if (!take_drives(values, config)) return {};
  return config.drives.empty() ? directories_of_nodes(values) : config.drives;
}

}  // namespace firn::config
