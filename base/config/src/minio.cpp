#include "minio.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/config/quantities.h"
#include "nodes.h"
#include "paths.h"
#include "text.h"

namespace firn::config {
namespace {

namespace fs = std::filesystem;

/// MinIO's largest erasure set.
constexpr std::size_t kSetDrivesMax = 16;
/// From this many drives on, the default is 4+2.
constexpr std::size_t kDefaultShapeDrives = 6;

/// A file that cannot be examined counts as present, so that opening it reports the cause.
bool is_present(const fs::path& path) {
  std::error_code ignored;
  return fs::status(path, ignored).type() != fs::file_type::not_found;
}

/// Skips hidden entries, such as the "..data" link of a Kubernetes volume.
std::vector<fs::path> entries_of(const fs::path& directory) {
  std::vector<fs::path> entries;
  std::error_code failure;
  for (fs::directory_iterator at(directory, failure), end; !failure && at != end; at.increment(failure)) {
    if (!at->path().filename().string().starts_with('.')) entries.push_back(at->path());
  }
  return entries;
}

Result<> use_certificates(Settings& settings, const fs::path& directory, const std::string& origin) {
  auto& values = settings.values;
  const auto set = [&](Key key, const fs::path& file) {
    given(values, key) = Value{.source = Source::minio, .words = {file.string()}, .origin = origin};
  };
  for (const auto& [key, name] : {std::pair{Key::tls_cert, "public.crt"}, std::pair{Key::tls_key, "private.key"}}) {
    if (!is_present(directory / name)) {
      return client_error(Errc::invalid_argument, origin + ": " + (directory / name).string() +
                                                      " is missing; HTTPS needs both public.crt and private.key");
    }
    set(key, directory / name);
  }
  const auto authorities = entries_of(directory / "CAs");
  if (authorities.size() == 1 && !given(values, Key::peer_tls_ca)) set(Key::peer_tls_ca, authorities.front());
  for (const auto& entry : entries_of(directory)) {
    if (!is_present(entry / "public.crt")) continue;
    settings.warnings.push_back(origin + ": the certificate in " + entry.string() +
                                " is ignored; Firn serves one certificate for all host names");
  }
  return {};
}

std::size_t count_drives(const Config& config) {
  if (!config.cluster) return config.drives.size();
  std::size_t count = 0;
  for (const auto& node : config.cluster->nodes) count += std::max(node.drives.size(), config.drives.size());
  return count;
}

/// As wide as MinIO's set, but in a cluster narrow enough that writes continue while one node is down.
erasure::Shape shape_with(std::size_t parity, const Config& config) {
  auto total = std::min(count_drives(config), kSetDrivesMax);
  if (config.cluster) total = std::min(total, std::max<std::size_t>(config.cluster->nodes.size() - 1, 2) * parity);
  return {static_cast<std::uint8_t>(total - parity), static_cast<std::uint8_t>(parity)};
}

void take_minio_default(const Values& values, Config& config) {
  const auto drives = count_drives(config);
  if (!has_minio_syntax(values, Key::drives) || drives < 2 || drives >= kDefaultShapeDrives) return;
  config.initial_erasure = shape_with(drives / 2, config);
}

}  // namespace

void lay_arguments_over(Values& values, const Values& arguments, Warnings& warnings) {
  auto volumes = given(values, Key::drives);
  lay_over(values, arguments);
  if (!volumes || volumes->source != Source::minio || !volumes->is_one_text) return;
  if (!has_minio_syntax(arguments, Key::drives)) return;
  if (split_at(unquote(volumes->words.front()), " ,\t\r\n") != words_of(arguments, Key::drives)) {
    warnings.push_back("the directories after `server` are ignored because " + volumes->origin +
                       " is set, as on MinIO");
  }
  volumes->source = given(arguments, Key::drives)->source;
  given(values, Key::drives) = std::move(volumes);
}

Result<> find_certificates(Settings& settings, const std::string& config_dir, const Environment& environment) {
  const auto& values = settings.values;
  const bool named = given(values, Key::certs_dir).has_value();
  if (!named && !settings.server && config_dir.empty()) return {};
  const auto origin = named ? name_of(values, Key::certs_dir) : "the default certificate directory";
  if (given(values, Key::tls_cert) || given(values, Key::tls_key)) {
    if (named) settings.warnings.push_back(origin + " is ignored because tls-cert and tls-key are set");
    return {};
  }
  const auto fallback = clean_path((config_dir.empty() ? "~/.minio" : config_dir) + "/certs", environment);
  if (!named && !fallback) return {};
  const fs::path directory = named ? text_of(values, Key::certs_dir) : *fallback;
  std::error_code ignored;
  // A home directory that this user cannot search is no reason to fail.
  if (!named && !fs::exists(directory, ignored)) return {};
  settings.ca_directory = directory / "CAs";
  if (is_present(directory / "public.crt") || is_present(directory / "private.key")) {
    return use_certificates(settings, directory, origin);
  }
  if (named) {
    settings.warnings.push_back(origin + ": " + directory.string() +
                                " has no public.crt and private.key, so the server uses plain HTTP");
  }
  return {};
}

Result<> take_parity(const Values& values, Config& config) {
  take_minio_default(values, config);
  const auto text = text_of(values, Key::parity);
  if (text.empty()) return {};
  const auto count = parse_number(trim(std::string_view(text).substr(to_upper(text).starts_with("EC:") ? 3 : 0)));
  if (!count) return bad_value(values, Key::parity, "\"" + text + "\" is not a parity; write EC:2");
  const auto name = name_of(values, Key::parity);
  config.parity = Config::Parity{.shards = *count, .setting = name};
  if (config.erasure || *count == 0) return {};  // The server warns when the coding in use has a different parity.
  const auto most = std::min<std::size_t>(erasure::kParityShardsMax, count_drives(config) / 2);
  if (*count <= most) {
    config.initial_erasure = shape_with(*count, config);
    return {};
  }
  config.unsupported.push_back(name + " requests " + std::to_string(*count) + " parity shards, but the maximum for " +
                               std::to_string(count_drives(config)) + " drives is " + std::to_string(most));
  return {};
}

Result<> take_default_buckets(const Values& values, Config& config) {
  for (const auto& entry : split_at(text_of(values, Key::default_buckets), " ;")) {
    const auto colon = entry.find(':');
    config.default_buckets.push_back(entry.substr(0, colon));
    const auto policy = colon == std::string::npos ? "" : lower_case(entry.substr(colon + 1));
    if (policy.empty() || policy == "none" || policy == "private") continue;
    config.warnings.push_back(name_of(values, Key::default_buckets) + ": the policy in \"" + entry +
                              "\" is ignored, so the bucket is private; share it with a bucket policy");
  }
  return {};
}

Result<> take_server_url(const Values& values, Config& config) {
  auto url = lower_case(text_of(values, Key::server_url));
  if (url.empty()) return {};
  if (url.ends_with('/')) url.pop_back();
  if (!is_server_url(url)) {
    return bad_value(values, Key::server_url, "write http://HOST[:PORT] or https://HOST[:PORT], without a path");
  }
  config.server_url = std::move(url);
  return {};
}

}  // namespace firn::config
